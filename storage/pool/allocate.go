package pool

import (
	"errors"
	"math"
	"sync"

	"ringo/internal/oplock"
	"ringo/storage/block"
)

// allocator hands out free extents, and counts the requests that may hold extents which no map
// names yet.
//
// Such an extent may be the copy of one that the trash shares. Once the trash is evicted, the
// copy is needless or frees its original, so a request can find no free extent although the pool
// has room for it.
type allocator struct {
	*device
	meta    *metadata
	trimmer *trimmer
	grower  *grower
	commits *committer
	merger  *merger

	entry   oplock.Mutex // held throughout by a request that runs alone
	mu      sync.Mutex   // protects running
	none    sync.Cond    // running is 0
	running int
}

// run calls a function that takes extents. If it finds none, it is called once more, alone.
func (al *allocator) run(f func() error) error {
	al.entry.Lock()
	al.add(1)
	al.entry.Unlock()
	err := func() error {
		defer al.add(-1)
		return f()
	}()
	if !errors.Is(err, block.ErrNoSpace) {
		return err
	}
	al.entry.Lock()
	defer al.entry.Unlock()
	al.mu.Lock()
	al.none.L = &al.mu
	for al.running > 0 {
		al.none.Wait()
	}
	al.mu.Unlock()
	return f()
}

func (al *allocator) add(n int) {
	al.mu.Lock()
	defer al.mu.Unlock()
	al.running += n
	if al.running == 0 {
		al.none.Signal()
	}
}

// allocExtent allocates a free extent. If there is none, it waits for a trim, commits pending
// frees, merges partial extents, or evicts from the trash.
func (al *allocator) allocExtent() (uint32, error) {
	for {
		al.meta.mu.Lock()
		e, ok := al.meta.state.find()
		for !ok && al.trimmer.busy > 0 {
			al.trimmer.done.Wait()
			e, ok = al.meta.state.find()
		}
		evictions, merges := al.meta.evictions, al.meta.merged.Load()
		al.meta.mu.Unlock()
		if ok {
			return e, nil
		}
		if al.meta.changed.Load() {
			if err := al.commits.commit(); err != nil {
				return 0, err
			}
		}
		al.meta.locked(func() { ok = al.free() > 0 })
		if ok {
			continue
		}
		merged, err := al.merger.mergeForSpace()
		if err != nil {
			return 0, err
		}
		al.meta.locked(func() {
			ok = merged || al.free() > 0 || al.meta.merged.Load() > al.commits.stable.Load() || al.meta.merged.Load() != merges ||
				al.meta.evictions != evictions || al.meta.evictOldest(nil)
		})
		if !ok {
			return 0, block.ErrNoSpace
		}
	}
}

// free returns the number of unreferenced extents. The caller holds metadata.mu.
func (al *allocator) free() uint32 { return al.capacity() - al.used() }

// used counts the extents that are neither free nor being discarded. The caller holds metadata.mu.
func (al *allocator) used() uint32 { return al.meta.state.all.used - al.trimmer.busy }

// takeLowest returns the lowest free extent, and allocates it if the disk has it.
func (al *allocator) takeLowest() (extent uint32, ok bool) { return al.takeLowestFor(math.MaxUint32) }

// takeLowestFor is takeLowest for a caller that wants an extent below a limit. It waits for a discard that holds one.
func (al *allocator) takeLowestFor(limit uint32) (extent uint32, ok bool) {
	s, risen := al.meta.state, false
	al.meta.locked(func() {
		for s.lowestFree() >= min(limit, al.capacity()) && al.trimmer.busy > 0 && al.trimmer.first < limit {
			al.trimmer.done.Wait()
		}
		extent = s.lowestFree()
		if ok = extent < al.capacity(); ok {
			s.cover(extent + 1)
			s.refer(extent)
			s.unmapped = append(s.unmapped, extent)
			risen = al.at(extent)+al.extent > al.grower.announced
		}
	})
	if risen {
		al.grower.announce()
	}
	return extent, ok
}
