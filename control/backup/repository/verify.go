package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/control/backup"
	"ringo/control/backup/target"
)

// maxVerified is how many chunks a verifier remembers. A forgotten chunk is simply read again.
const maxVerified = 1 << 18

// Verify downloads and authenticates all data of the given backups. damage has an entry for each backup, which is
// nil if the backup is intact. err reports a failure of the target.
//
// Verify marks each damaged pack. The VM's next backup then reads the affected regions again, and Inspect finds
// the backups that need the pack. If Verify is given all backups of a name, it also unmarks packs that are intact
// again.
func (r *Repository) Verify(ctx context.Context, all []*backup.Backup) (damage []error, err error) {
	return r.VerifyWithProgress(ctx, all, func(done, total uint64) {})
}

// VerifyWithProgress works like Verify, and also reports its progress. The progress starts over for each name.
func (r *Repository) VerifyWithProgress(ctx context.Context, all []*backup.Backup, progress func(done, total uint64)) (damage []error, err error) {
	byName, found := map[string][]*backup.Backup{}, map[string]error{}
	for _, b := range all {
		byName[b.Name] = append(byName[b.Name], b)
	}
	for name, some := range byName {
		err := r.each(ctx, []string{name}, func(n *namespace, d documents) error {
			v, err := n.verifier(ctx, some, found)
			if err != nil {
				return err
			}
			used := usedRegions(some)
			for _, s := range used {
				progress(used.before(s.first), used.count())
				if err := v.span(ctx, s); err != nil {
					return err
				}
			}
			if len(some) >= len(d.committed()) {
				v.unmark(ctx)
			}
			return nil
		})
		if err != nil {
			return nil, err
		}
	}
	for _, b := range all {
		damage = append(damage, found[b.ID])
	}
	return damage, nil
}

// span is the range of regions [first, end), all within one page. Regions are numbered from the start of a disk.
type span struct{ first, end uint64 }

// spans are in ascending order.
type spans []span

// usedRegions returns one span for each page number at which any disk of the given backups has data.
func usedRegions(all []*backup.Backup) (used spans) {
	ends := map[uint64]uint64{}
	for _, b := range all {
		for _, d := range b.Disks() {
			for number, entry := range d.Index {
				first := uint64(number) * pageRegions
				if entry != (backup.Sum{}) {
					ends[first] = max(ends[first], min(first+pageRegions, (d.Size+regionSize-1)/regionSize))
				}
			}
		}
	}
	for first, end := range ends {
		used = append(used, span{first, end})
	}
	slices.SortFunc(used, func(a, b span) int { return cmp.Compare(a.first, b.first) })
	return used
}

// before returns how many regions of the spans lie below region.
func (all spans) before(region uint64) (n uint64) {
	for _, s := range all {
		n += min(max(region, s.first), s.end) - s.first
	}
	return n
}

func (all spans) count() uint64 { return all.before(1 << 63) }

// place is where a chunk is stored.
type place struct {
	pack   packID
	offset uint32
}

// verifier verifies backups that all have the same name.
type verifier struct {
	*fetcher
	backups []*backup.Backup
	packs   *inventory
	limit   backup.RateLimit

	damage    map[string]error // by ID
	read      uint64           // bytes of chunks
	failed    map[packID]bool  // true: the pack failed; false: it is marked as damaged, but its reads succeeded
	markError error            // why the first mark could not be written

	pages  map[backup.Sum]error // of the current span
	chunks map[place]error
}

func (n *namespace) verifier(ctx context.Context, all []*backup.Backup, damage map[string]error) (*verifier, error) {
	packs, err := n.inventory(ctx)
	return &verifier{fetcher: newFetcher(n), backups: all, packs: packs, damage: damage, failed: map[packID]bool{}}, err
}

// span verifies the regions in s on all disks of all backups. Backups share chunks only within the same region of
// a disk, so the caches can be reset for each span.
func (v *verifier) span(ctx context.Context, s span) error {
	v.pages, v.chunks = map[backup.Sum]error{}, map[place]error{}
	for _, b := range v.backups {
		for _, d := range b.Disks() {
			if s.first/pageRegions >= uint64(len(d.Index)) {
				continue
			}
			if err := v.page(ctx, d.Index[s.first/pageRegions], s); errors.Is(err, backup.ErrDamaged) {
				v.damage[b.ID] = cmp.Or(v.damage[b.ID], fmt.Errorf("disk %d: %w", d.Number, err))
			} else if err != nil {
				return err
			}
		}
	}
	return nil
}

// page goes on after damage, and returns the first.
func (v *verifier) page(ctx context.Context, entry backup.Sum, s span) error {
	if err, known := v.pages[entry]; known {
		return err
	}
	p, first := v.readPage(ctx, entry)
	v.recordRead(ctx, decodePageRef(entry).pack, first)
	for i := s.first; p != nil && i < s.end; i++ {
		err := v.region(ctx, p.region(int(i%pageRegions)))
		if err != nil && !errors.Is(err, backup.ErrDamaged) {
			return err
		}
		first = cmp.Or(first, err)
	}
	v.pages[entry] = first
	return first
}

func (v *verifier) region(ctx context.Context, r *region) (first error) {
	if len(v.chunks) > maxVerified {
		clear(v.chunks)
	}
	unknown := slices.DeleteFunc(r.chunks, func(c chunk) bool {
		err, known := v.chunks[place{c.pack, c.offset}]
		if !known { // check the inventory first, to avoid one failing request per chunk of an unreadable pack
			err = v.require(v.packs, packUse{c.pack, c.end()}, 0)
		}
		first = cmp.Or(first, err)
		return known || err != nil
	})
	good, bytes := make([]bool, len(unknown)), 0
	if err := v.fetch(ctx, unknown, func(i int, _ []byte) { good[i] = true }); err != nil && !errors.Is(err, backup.ErrDamaged) {
		return err
	}
	for i, c := range unknown {
		var err error
		if !good[i] {
			if err = v.fetch(ctx, unknown[i:i+1], func(int, []byte) {}); err != nil && !errors.Is(err, backup.ErrDamaged) {
				return err
			}
		}
		v.recordRead(ctx, c.pack, err)
		v.chunks[place{c.pack, c.offset}], first, bytes = err, cmp.Or(first, err), bytes+int(c.stored)
	}
	v.read += uint64(bytes)
	return cmp.Or(v.limit.Wait(ctx, bytes), first)
}

// recordRead records the outcome of reading a pack, and marks the pack as damaged in
// the target on its first failure. A missing or archived pack needs no mark,
// since any listing shows that.
func (v *verifier) recordRead(ctx context.Context, p packID, err error) {
	state := v.packs.state(p)
	switch {
	case v.failed[p]:
	case !errors.Is(err, backup.ErrDamaged):
		if state&packDamaged != 0 {
			v.failed[p] = false
		}
	default:
		v.failed[p] = true
		if state&(packExists|packArchived|packDamaged) == packExists && v.markError == nil {
			v.markError = v.store.Put(ctx, v.object(p)+damagedSuffix, []byte{'\n'}, target.PutOptions{})
		}
	}
}

// unmark removes the damage marks of the packs that passed, for example after they were repaired from a copy of
// the target.
func (v *verifier) unmark(ctx context.Context) {
	for p, failed := range v.failed {
		if !failed {
			_ = v.drop(ctx, v.object(p)+damagedSuffix) // the target may be read-only
		}
	}
}
