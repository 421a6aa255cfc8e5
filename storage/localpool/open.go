package localpool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/part"
	"ringo/storage/state"
)

// openTimeout bounds the first change of a pool that is opened.
const openTimeout = 30 * time.Second

// Errors of Open and Adopt.
var (
	ErrNoDisk    = errors.New("none of its disks is in this machine")
	ErrNoCatalog = errors.New("no disk has its catalog")
	ErrOutdated  = errors.New("its disks with the latest data are missing")
)

// candidate is a disk with the header of a pool.
type candidate struct {
	*member
	record *record // nil unless the disk has a record that lists this disk
}

// survey is what the disks of a pool hold.
type survey struct {
	secret   uint64
	disks    []candidate
	failures error // why some disks cannot be opened
}

func takeSurvey(env *Env, id string) (s survey) {
	seen := map[catalog.ID]bool{}
	for _, h := range env.Headers() {
		if IDOf(&h) != id || seen[h.LUN] {
			continue
		}
		s.secret, seen[h.LUN] = h.Cluster, true
		m, err := openMember(env, "a disk", h.LUN)
		if err != nil {
			s.failures = errors.Join(s.failures, err)
			continue
		}
		c := candidate{member: m}
		if text := m.copy.Text(); len(text) > 0 {
			if c.record, err = decode(text); err != nil {
				s.failures = errors.Join(s.failures, fmt.Errorf("%s: %w", m.disk.Name, err), m.close())
				continue
			}
			if c.record.Catalog.LUNs[h.LUN] == nil || c.record.pool().Adopting {
				c.record = nil
			}
		}
		s.disks = append(s.disks, c)
	}
	return s
}

func (s *survey) close() {
	for _, c := range s.disks {
		_ = c.close() // nothing was written
	}
}

// overruled reports whether another disk's record says to ignore the record of c. If two records ignore each other, the
// one with more adoptions wins; with equal counts neither does.
func (s *survey) overruled(c candidate) bool {
	return slices.ContainsFunc(s.disks, func(o candidate) bool {
		if o.record == nil || !slices.Contains(o.record.Ignored, c.id) {
			return false
		}
		return o.record.Adoptions > c.record.Adoptions || o.record.Adoptions == c.record.Adoptions && !slices.Contains(c.record.Ignored, o.id)
	})
}

// newest returns the disk with the latest catalog among the disks that counts selects. It fails if two of them have
// diverged.
func (s *survey) newest(pool string, counts func(candidate) bool) (candidate, error) {
	var copies []*state.Copy
	of := map[*state.Copy]candidate{}
	for _, c := range s.disks {
		if c.record != nil && counts(c) {
			copies, of[c.copy] = append(copies, c.copy), c
		}
	}
	switch {
	case errors.Is(s.failures, errNewer), len(copies) == 0 && s.failures != nil:
		return candidate{}, s.failures
	case len(s.disks) == 0:
		return candidate{}, ErrNoDisk
	case len(copies) == 0:
		return candidate{}, errcode.WithRemedy(ErrNoCatalog, remedy.AdoptPoolAgain.For(pool))
	}
	newest, rivals := state.Newest(copies)
	if len(rivals) > 0 {
		err := fmt.Errorf("%s and %s differ: %w", of[newest], of[rivals[0]], state.ErrDiverged)
		return candidate{}, errcode.WithRemedy(err, remedy.AdoptOneDisk.For(pool))
	}
	return of[newest], nil
}

func (c candidate) String() string {
	return fmt.Sprintf("%s (last used %s UTC)", c.disk.Name, c.record.Saved.UTC().Format("2006-01-02 15:04"))
}

// lacking lists the disks of a record that the survey has not found, or for which has returns false.
func (s *survey) lacking(r *record, has func(candidate) bool) []*catalog.LUN {
	return slices.DeleteFunc(r.disks(), func(l *catalog.LUN) bool {
		return slices.ContainsFunc(s.disks, func(c candidate) bool { return c.id == l.ID && has(c) })
	})
}

// Open opens the pool with the given ID from the disks that are present. Missing disks join when they appear. branch is
// the last Pool.Branch that the node has stored, or 0.
func Open(env Env, name, id string, branch uint64) (*Pool, error) {
	s := takeSurvey(&env, id)
	newest, err := s.newest(name, func(c candidate) bool { return !s.overruled(c) })
	if err == nil && !newest.copy.Includes(branch) && len(s.lacking(newest.record, func(candidate) bool { return true })) > 0 {
		err = errcode.WithRemedy(fmt.Errorf("%s is outdated: %w", newest, ErrOutdated), remedy.AdoptOlderDisk.ForItem(name, newest.disk.Name))
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s.open(env, name, newest, func(*record) {})
}

// Adopt opens the pool from the disks with the given headers, whatever its other disks say. Without force, these must
// be all of its disks. If it fails with ErrNoCatalog, the Manager of a pool from New can still adopt the disks from
// their labels.
func Adopt(env Env, name string, headers []slab.Header, force bool) (*Pool, error) {
	if slices.ContainsFunc(headers, func(h slab.Header) bool { return h.Pool != headers[0].Pool }) {
		return nil, fmt.Errorf("%w: the disks belong to different pools", catalog.ErrInvalid)
	}
	if slices.ContainsFunc(headers, func(h slab.Header) bool { return h.Cluster != headers[0].Cluster }) {
		return nil, adoptedApart(&env, headers)
	}
	s := takeSurvey(&env, IDOf(&headers[0]))
	named := func(c candidate) bool {
		return slices.ContainsFunc(headers, func(h slab.Header) bool { return h.LUN == c.id })
	}
	newest, err := s.newest(name, named)
	var left []*catalog.LUN
	if err == nil {
		if left = s.lacking(newest.record, named); len(left) > 0 && !force {
			err = fmt.Errorf("%w: it also has %s, which may hold newer data; name all its disks, or force it", clusterpool.ErrIncomplete, s.describe(newest.record, left))
		}
	}
	if err != nil {
		s.close()
		return nil, err
	}
	return s.open(env, name, newest, func(r *record) {
		r.heed(newest.id)
		for _, c := range s.disks {
			if c.record == nil {
				continue
			}
			r.Adoptions = max(r.Adoptions, c.record.Adoptions+1)
			if !newest.copy.Supersedes(c.copy) {
				r.ignore(c.id)
			}
		}
	})
}

// WasLocal reports whether the disk that open returns has, or had, the catalog of a local pool.
func WasLocal(open func() (block.Disk, error)) bool {
	d, err := open()
	if err != nil {
		return false
	}
	defer d.Close()
	area, err := part.New(d, catalogOffset, catalogSize)
	if err != nil {
		return false
	}
	found, _, _ := state.Probe(area)
	return found
}

// adoptedApart returns the error for disks that were once one pool, and have different IDs now. If none of them has a
// catalog, an adoption from their labels was interrupted, and can be repeated.
func adoptedApart(env *Env, headers []slab.Header) error {
	for _, h := range headers {
		s := takeSurvey(env, IDOf(&h))
		s.close()
		if slices.ContainsFunc(s.disks, func(c candidate) bool { return c.id == h.LUN && c.record != nil }) {
			return fmt.Errorf("%w: the disks were adopted apart, and are different pools by now", catalog.ErrInvalid)
		}
	}
	return ErrNoCatalog
}

// describe names some disks of a record for an error message. They may be missing.
func (s *survey) describe(r *record, disks []*catalog.LUN) string {
	var names []string
	for _, l := range disks {
		name := "a missing disk that was " + cmp.Or(r.Stable[l.ID], l.Name)
		if i := slices.IndexFunc(s.disks, func(c candidate) bool { return c.id == l.ID }); i >= 0 {
			name = s.disks[i].disk.Name
		}
		names = append(names, name)
	}
	return strings.Join(names, " and ")
}

// open starts the pool with the catalog of newest. The disks whose catalogs it supersedes become members. edit changes
// the record before it is first stored.
func (s *survey) open(env Env, name string, newest candidate, edit func(*record)) (*Pool, error) {
	var members []*member
	var copies []*state.Copy
	present := map[catalog.ID]Disk{}
	for _, c := range s.disks {
		if l := newest.record.Catalog.LUNs[c.id]; l == nil || l.Adder != "" {
			_ = c.close() // nothing was written
			continue
		}
		present[c.id] = c.disk
		if !newest.copy.Supersedes(c.copy) {
			_ = c.close()
			continue
		}
		members, copies = append(members, c.member), append(copies, c.copy)
	}
	p := newPool(env, name, s.secret, *newest.record, state.NewMirror(copies, len(newest.record.disks())))
	for _, m := range members {
		p.addMember(m)
	}
	ctx, cancel := context.WithTimeout(p.life, openTimeout)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		done <- p.log.commit(ctx, func(r *record) error {
			r.Catalog.Reset(catalog.LocalNode)
			r.Catalog.RenamePool(r.pool().Name, name)
			r.nameDisks(present, true)
			edit(r)
			return nil
		})
	}()
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
		err = fmt.Errorf("its disks do not answer: %w", clusterpool.ErrUnavailable)
	}
	if err != nil {
		return nil, errors.Join(err, p.Close())
	}
	p.start()
	return p, nil
}
