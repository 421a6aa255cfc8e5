package pool

import (
	"cmp"
	"errors"
	"time"

	"ringo/storage/block"
)

// An elastic pool can give back only the end of its disk. So Compact moves the last extents into the free ones below,
// and Cut then lets the disk shrink.
//
// A move is like a merge down (mergedown.go) into an empty parent. The old extent is freed only by the commit that
// records the new one, so a power cut leaves either.

// mergePoll is how often Compact looks whether the merges have ended.
const mergePoll = 10 * time.Millisecond

// Slack returns by how many bytes Compact could lower Needs now.
func (p *Pool) Slack() uint64 {
	if p.elastic == nil {
		return 0
	}
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	needs := p.grower.needs()
	return needs - min(needs, max(p.at(p.allocator.used()), p.grower.worstCase(0, 0)))
}

// Compact first waits for the merges, and then moves the extents of an elastic pool down. The volumes stay in use. It
// passes over extents that are busy or unreadable, and returns the first such read error at the end.
//
// pace is called before each step, with the most bytes that it copies. It may wait, and ends the work by an error.
func (p *Pool) Compact(pace func(bytes uint64) error) error {
	if err := p.commits.commit(); err != nil { // it frees what was deleted, and starts the merger
		return err
	}
	for p.Merging() {
		if err := pace(0); err != nil {
			return err
		}
		time.Sleep(mergePoll)
	}
	// The journal cancels an earlier life of an extent as a partial one by a record that needs that format.
	if allowed := p.allowPartial.Load(); allowed == nil || !(*allowed)() {
		return nil
	}
	c := compaction{merger: &p.merger, allocator: &p.allocator, pace: pace}
	var volumes []*volume
	p.meta.locked(func() {
		c.limit = p.allocator.used()
		volumes = append(p.meta.state.sorted(), p.meta.state.trash...)
	})
	var err error
	for i := 0; i < len(volumes) && err == nil; i++ {
		err = c.moveVolume(volumes[i])
	}
	return cmp.Or(err, p.commits.commit(), c.unreadable)
}

// compaction is the state of one Compact.
type compaction struct {
	*merger
	allocator  *allocator
	pace       func(bytes uint64) error
	limit      uint32 // extents from this one on are moved
	unreadable error
}

// mappedExtent is an extent that volumes read from at an index.
type mappedExtent struct{ extent, index uint32 }

// moveVolume moves the extents of a volume in its own order, so that its runs stay.
func (c *compaction) moveVolume(v *volume) error {
	for first := uint32(0); int(first/leafSize) < len(v.leaves()); first += leafSize {
		for _, x := range c.beyondLimit(v, first) {
			if err := c.pace(c.extent); err != nil {
				return err
			}
			if err := c.move(x); errors.Is(err, block.ErrMedium) {
				c.unreadable = cmp.Or(c.unreadable, err)
			} else if err != nil {
				return err
			}
			c.commits.commitIfBacklogged()
		}
	}
	return nil
}

// beyondLimit returns the extents that have to move, of those that one leaf reads from. first is the index of the leaf's
// first extent.
func (c *compaction) beyondLimit(v *volume, first uint32) (all []mappedExtent) {
	c.meta.mu.Lock()
	defer c.meta.mu.Unlock()
	if v.forgotten || v.leaf(first) == nil {
		return nil
	}
	for n := first; n < first+leafSize; n++ {
		for slot := v.slot(n); hasExtent(slot); slot = c.meta.state.partials.get(slot - 1).parent {
			if slot > c.limit {
				all = append(all, mappedExtent{slot - 1, n})
			}
		}
	}
	return all
}

// move replaces an extent by a copy in the lowest free one. It does nothing if that is no gain, or the extent is busy.
func (c *compaction) move(from mappedExtent) error {
	if !c.elastic.flow.tryEnter() {
		return ErrFrozen
	}
	defer c.elastic.flow.leave()
	c.mu.Lock()
	defer c.mu.Unlock()
	to, ok := c.allocator.takeLowestFor(c.limit)
	if !ok {
		return nil
	}
	var release func()
	if to < from.extent {
		release = c.pinIf(from, func(r referrers) bool { return c.fits(r, from.index, from.extent, to) })
	}
	var err error
	if release != nil {
		defer release() // last, or a write that waits would take the new extent for a shared one
		err = c.copyAndReplace(from, to)
	}
	c.meta.freeExtents([]uint32{to}) // after a move the maps have references of their own
	return err
}

// copyAndReplace moves a pinned extent, and drops the pin's reference.
func (c *compaction) copyAndReplace(from mappedExtent, to uint32) error {
	m, s := c.meta, c.meta.state
	x := s.partials.get(from.extent)
	err := c.fill(to, from.extent+1, c.allGranules()&^x.missing)
	replaced := false
	m.record(nil, func(*pendingChanges) {
		r, all := s.referrersOf(from.extent, from.index, 1)
		if replaced = err == nil && all && c.fits(r, from.index, from.extent, to); !replaced {
			s.unrefer(from.extent)
			return
		}
		m.merged.Store(m.commitNumber)
		m.changePartial(to, x, new(pendingFree))
		if x.missing != 0 {
			s.partials.setPosition(to, from.index)
			s.partials.unmerged = true // the merger's pass may have left the new place behind
		}
		for _, v := range r.volumes {
			v.changed.Store(m.commitNumber) // a flush must commit the place that later writes go to
		}
		m.replace(r, from.index, from.extent, to)
	})
	if replaced {
		c.freeReplaced(from.extent, pendingFree{})
	}
	return err
}

// Cut calls shrink with Needs, at a moment at which the disk of an elastic pool may shrink to that. Requests wait
// meanwhile, so shrink must not block. It is not called while the pool grows.
func (p *Pool) Cut(shrink func(needs uint64)) error {
	p.meta.locked(p.trimmer.finish) // a thin disk gets its space back only by the discards
	p.admin.Lock()
	defer p.admin.Unlock()
	f := &p.elastic.flow
	f.freezing.Lock()
	defer f.freezing.Unlock()
	if f.mode.Load() != running {
		return ErrFrozen
	}
	defer p.resume()
	p.quiesce()
	p.commits.mu.Lock()
	defer p.commits.mu.Unlock()
	if err := cmp.Or(f.err(), p.commits.writeShortJournal()); err != nil {
		return err
	}
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	if p.grower.growing == nil { // or the request that waits for it would find no space
		p.grower.announced = p.grower.needs()
		shrink(p.grower.announced)
	}
	return nil
}
