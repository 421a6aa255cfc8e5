package repository

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"ringo/control/backup"
	"ringo/control/backup/target"
)

// PruneOptions choose the backups that a prune removes. With neither Keep nor Delete it removes none, and
// only frees the space that no backup needs.
type PruneOptions struct {
	Keep backup.Retention
	Zone *time.Location // of Keep's periods; nil is UTC
	// Origin restricts Keep to the backups of one cluster or node, and Job to those of one job, if they are not "".
	Origin, Job string
	// Delete has IDs, or NAME/partial.
	Delete []string
	// DryRun changes nothing.
	DryRun bool
}

// Pruned is the result of a prune, also of one that has failed.
type Pruned struct {
	Removed []string // IDs
	Locked  []string // the IDs that would be removed but for their locks
	Damaged []error  // about the backups that stay, and replace no good one
	Freed   uint64   // bytes
}

// Prune removes backups of one name, and then the packs that no other one needs. It may run at any time,
// beside backups and other prunes.
func (r *Repository) Prune(ctx context.Context, name string, o PruneOptions) (result Pruned, err error) {
	if err := r.checkLabel(ctx); err != nil {
		return result, err
	}
	err = r.each(ctx, []string{name}, func(n *namespace, d documents) error {
		if !o.DryRun {
			if err := n.settle(ctx, d); err != nil {
				return err
			}
		}
		all, _, err := n.list(ctx, d)
		if err != nil {
			return err
		}
		ids, err := n.choose(ctx, d, all, o, &result)
		for _, id := range ids {
			if err == nil {
				i := slices.IndexFunc(all, func(b *backup.Backup) bool { return b.ID == id })
				err = n.remove(ctx, d, id, i >= 0 && all[i].LockedUntil.After(time.Now()), o.DryRun, &result)
			}
		}
		if err == nil && !o.DryRun {
			result.Freed, err = n.sweep(ctx)
		}
		return err
	})
	return result, err
}

// settle completes the commits that were interrupted, or are under way. It deletes a manifest only if its
// commit cannot have succeeded and never will, because a pack is missing.
func (n *namespace) settle(ctx context.Context, d documents) error {
	for _, name := range d.with(manifestSuffix) {
		if d.has(markerOf(name)) {
			continue
		}
		b, err := n.manifest(ctx, d, name)
		if errors.Is(err, backup.ErrDamaged) { // sweep reports it
			continue
		}
		if err == nil {
			if !b.LockedUntil.After(time.Now()) { // a server refuses a lock in the past
				b.LockedUntil = time.Time{}
			}
			err = n.confirm(ctx, name, b)
		}
		switch {
		case err == nil:
			d[markerOf(name)] = 1
		case errors.Is(err, errMissing):
			err = n.dropDocument(ctx, name)
		case errors.Is(err, backup.ErrDamaged):
			err = nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// choose returns the IDs of the backups that go.
func (n *namespace) choose(ctx context.Context, d documents, all []*backup.Backup, o PruneOptions, result *Pruned) ([]string, error) {
	ids := slices.Clone(o.Delete)
	for _, id := range ids {
		if len(n.documentsOf(d, id)) == 0 {
			return nil, fmt.Errorf("%w: %q; give its ID, as ringoctl backup list shows it", backup.ErrNotFound, id)
		}
	}
	if o.Keep == (backup.Retention{}) {
		return ids, nil
	}
	v, err := n.inventory(ctx)
	if err != nil {
		return nil, err
	}
	if o.Zone == nil {
		o.Zone = time.UTC
	}
	all = slices.DeleteFunc(slices.Clone(all), func(b *backup.Backup) bool {
		return o.Origin != "" && b.Origin != o.Origin || o.Job != "" && b.Job != o.Job || slices.Contains(ids, b.ID)
	})
	whole := map[backup.Sum]bool{}
	expired, damaged, err := o.Keep.Choose(ctx, all, o.Zone, func(b *backup.Backup) error {
		if err := n.check(ctx, v, b, packDamaged, whole); err != nil {
			return fmt.Errorf("backup %s: %w", b.ID, err)
		}
		return nil
	}, func(context.Context, *backup.Backup, *backup.Backup) error { return nil }) // downloads cost money; Verify marks what it finds
	for _, b := range expired {
		ids = append(ids, b.ID)
	}
	result.Damaged = damaged
	return ids, err
}

// documentsOf returns the manifest with an ID, or all partial ones.
func (n *namespace) documentsOf(d documents, id string) []string {
	return slices.DeleteFunc(append(d.with(manifestSuffix), d.with(partialSuffix)...), func(name string) bool { return n.idOf(name) != id })
}

// remove deletes the manifest of a backup. sweep takes its marker.
func (n *namespace) remove(ctx context.Context, d documents, id string, locked, dryRun bool, result *Pruned) error {
	for _, name := range n.documentsOf(d, id) {
		if locked || dryRun {
			break
		}
		err := n.store.Delete(ctx, n.backups+"/"+name)
		if locked = errors.Is(err, target.ErrLocked); err != nil && !locked {
			return err
		}
	}
	if locked {
		result.Locked = append(result.Locked, id)
	} else {
		result.Removed = append(result.Removed, id)
	}
	return nil
}

// sweeper finds and deletes the packs that no manifest needs.
type sweeper struct {
	*namespace
	packs   *inventory
	listed  documents // the last listing
	marked  map[string]bool
	pages   map[backup.Sum]bool
	running map[runID]bool // the runs that have a partial backup
}

// sweep publishes the packs that it will delete, and then spares those that a new manifest needs. After a
// failure the list stays, since a deletion may still be on its way; the next sweep removes it.
func (n *namespace) sweep(ctx context.Context) (freed uint64, err error) {
	s := &sweeper{namespace: n, marked: map[string]bool{}, pages: map[backup.Sum]bool{}, running: map[runID]bool{}}
	if s.packs, err = n.inventory(ctx); err == nil {
		err = s.mark(ctx)
	}
	if err != nil {
		return 0, err
	}
	var condemned packRanges
	for p := range s.packs.all() {
		if s.unused(p) {
			condemned.add(p)
		}
	}
	if len(condemned) > 0 {
		name := fmt.Sprintf("%x%s", random(len(runID{})), condemnedSuffix)
		if err = n.putDocument(ctx, name, condemned.encode(), time.Time{}); err == nil {
			err = s.mark(ctx)
		}
		if err == nil {
			freed, err = s.deletePacks(ctx, condemned)
		}
		if delete(s.listed, name); err == nil {
			err = n.dropDocument(ctx, name)
		}
	}
	if err != nil {
		return freed, err
	}
	return freed, s.tidy(ctx)
}

func (s *sweeper) unused(p packID) bool { return s.packs.state(p)&packUsed == 0 && !s.running[p.run] }

// mark flags the packs of all manifests, committed or not, that it has not seen yet. It lists again after
// one has vanished, since a newer checkpoint may have replaced it.
func (s *sweeper) mark(ctx context.Context) (err error) {
	var doubts map[string]error
	for range 16 {
		if s.listed, err = s.documents(ctx); err != nil {
			return err
		}
		before := doubts
		doubts = map[string]error{}
		for _, name := range append(s.listed.with(manifestSuffix), s.listed.with(partialSuffix)...) {
			switch err := s.markDocument(ctx, name); {
			case err == nil:
			case !errors.Is(err, backup.ErrDamaged):
				return err
			case before[name] == nil: // another prune may just be removing it
				doubts[name] = err
			case strings.HasSuffix(name, partialSuffix): // it is never resumed, and no commit relies on it
				s.marked[name] = true
			default:
				return fmt.Errorf("no space was freed, since it is not known what backup %s needs: %w; repair it, or remove it with --delete %[1]s", s.idOf(name), err)
			}
		}
		if len(doubts) == 0 {
			return nil
		}
	}
	return fmt.Errorf("the backups of %s keep changing", s.name)
}

func (s *sweeper) markDocument(ctx context.Context, name string) error {
	if s.marked[name] {
		return nil
	}
	b, err := s.manifest(ctx, s.listed, name)
	if err != nil {
		return err
	}
	if b.IsPartial() {
		s.running[parseRun(name)] = true
	}
	err = s.walk(ctx, b, s.pages, func(u packUse) error {
		s.packs.flag(u.pack, packUsed)
		return nil
	})
	if errors.Is(err, errMissing) && !b.IsPartial() && !s.listed.has(markerOf(name)) { // it is never committed
		err = nil
	}
	s.marked[name] = err == nil
	return err
}

// deletePacks skips the locked ones, which stay in the inventory.
func (s *sweeper) deletePacks(ctx context.Context, condemned packRanges) (freed uint64, err error) {
	requests := newGroup(ctx)
	var total atomic.Uint64
	for p := range condemned.all() {
		state := s.packs.state(p)
		if !s.unused(p) {
			continue
		}
		err = requests.start(func(ctx context.Context) error {
			err := s.store.Delete(ctx, s.object(p))
			if errors.Is(err, target.ErrLocked) {
				return nil
			} else if err != nil {
				return err
			}
			total.Add(uint64(state.size()))
			s.packs.remove(p) // no other goroutine uses its entry
			if state&packDamaged == 0 {
				return nil
			}
			return s.store.Delete(ctx, s.object(p)+damagedSuffix)
		})
		if err != nil {
			break
		}
	}
	err = requests.wait(err)
	return total.Load(), err
}

// tidy removes what interrupted commands have left.
func (s *sweeper) tidy(ctx context.Context) error {
	for name := range s.listed {
		obsolete, err := s.obsolete(ctx, name)
		if obsolete {
			err = s.dropDocument(ctx, name)
		}
		if err != nil {
			return err
		}
	}
	for _, object := range s.packs.temps {
		if !s.running[parseRun(path.Base(path.Dir(object)))] {
			if err := s.store.Delete(ctx, object); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *sweeper) obsolete(ctx context.Context, name string) (bool, error) {
	switch path.Ext(name) {
	case target.TempSuffix:
		return true, nil
	case committedSuffix:
		manifest := strings.TrimSuffix(name, committedSuffix) + manifestSuffix
		if s.listed.has(manifest) {
			return false, nil
		}
		// Both may have been written during the listing.
		err := s.read(ctx, s.backups+"/"+manifest, 0, make([]byte, 1), func([]byte) error { return nil })
		if errors.Is(err, errMissing) {
			return true, nil
		}
		return false, err
	case condemnedSuffix:
		return s.spent(ctx, name)
	}
	return false, nil
}

// spent reports whether all packs in another prune's list are gone. That prune may still run, so the list
// must stay until then.
func (s *sweeper) spent(ctx context.Context, list string) (bool, error) {
	condemned, err := s.condemned(ctx, s.listed, list)
	if err != nil {
		return false, err
	}
	for p := range condemned.all() {
		if s.packs.state(p)&packExists != 0 {
			return false, nil
		}
	}
	v, err := s.inventory(ctx) // the list may name packs that are newer than the sweep's inventory
	for p := range condemned.all() {
		if v.state(p)&packExists != 0 {
			return false, err
		}
	}
	return err == nil, err
}
