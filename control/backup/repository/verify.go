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

// maxVerified is how many chunks Verify remembers. One that it has forgotten is read again.
const maxVerified = 1 << 18

// Verify downloads and authenticates all data of some backups. It returns the damage of each, or nil, and
// err for a failure of the target. It marks each damaged pack, so that the VM's next backup reads its
// regions again, and a prune does not count the backups that need it.
func (r *Repository) Verify(ctx context.Context, all []*backup.Backup) (damage []error, err error) {
	damage = make([]error, len(all))
	byName := map[string][]int{}
	for i, b := range all {
		byName[b.Name] = append(byName[b.Name], i)
	}
	for name, some := range byName {
		n, err := r.namespace(name)
		if err != nil {
			return nil, err
		}
		v := &verifier{fetcher: newFetcher(n), marked: map[packID]bool{}}
		// Backups share chunks only between the same pages of a disk, so these are verified together.
		for number, more := 0, true; more; number++ {
			more, v.pages, v.chunks = false, map[backup.Sum]error{}, map[place]error{}
			for _, i := range some {
				for _, d := range all[i].Disks() {
					if number >= len(d.Index) {
						continue
					}
					more = true
					if err := v.page(ctx, d.Index[number]); errors.Is(err, backup.ErrDamaged) {
						damage[i] = cmp.Or(damage[i], fmt.Errorf("disk %d: %w", d.Number, err))
					} else if err != nil {
						return nil, err
					}
				}
			}
		}
	}
	return damage, nil
}

// place is where a chunk is stored.
type place struct {
	pack   packID
	offset uint32
}

// verifier has the results for the backups of one name.
type verifier struct {
	*fetcher
	pages  map[backup.Sum]error
	chunks map[place]error
	marked map[packID]bool
}

// page goes on after damage, and returns the first.
func (v *verifier) page(ctx context.Context, entry backup.Sum) error {
	if err, known := v.pages[entry]; known {
		return err
	}
	p, first := v.readPage(ctx, entry)
	v.mark(ctx, decodePageRef(entry).pack, first)
	for i := 0; p != nil && i < pageRegions; i++ {
		err := v.region(ctx, p.region(i))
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
		first = cmp.Or(first, err)
		return known
	})
	good := make([]bool, len(unknown))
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
		v.mark(ctx, c.pack, err)
		v.chunks[place{c.pack, c.offset}], first = err, cmp.Or(first, err)
	}
	return first
}

// mark records in the target that a pack has failed. A missing one needs no mark.
func (v *verifier) mark(ctx context.Context, p packID, err error) {
	if errors.Is(err, backup.ErrDamaged) && !errors.Is(err, errMissing) && !v.marked[p] {
		v.marked[p] = true
		_ = v.store.Put(ctx, v.object(p)+damagedSuffix, []byte{'\n'}, target.PutOptions{}) // the target may be read-only
	}
}
