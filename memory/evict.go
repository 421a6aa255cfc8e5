package memory

import (
	"bytes"
	"errors"

	"ringo/internal/oplock"
)

// Tier is a way to free memory.
type Tier uint8

// Every tier that evicts resident pages drops those that hold only zeros.
const (
	DropZeros          Tier = iota
	Compress                // into the Store
	SwapIncompressible      // resident pages that the Store has refused
	SwapCompressed          // from the Store to swap
	SwapResident
)

// evictBatch is the most pages that share one TLB flush.
const evictBatch = 512

// An eviction stops after this many incompressible pages, or pages that are not zero: the node has one
// reclaimer, and other VMs wait. The next one skips those pages.
const (
	maxIncompressible = 16 * entryCount
	maxNonzero        = 64 * entryCount
)

// Reclaimer ages and evicts the pages of a Space, and collapses them into large frames.
type Reclaimer struct {
	space   *Space
	tracker AccessTracker // the stage-2 table, if the Space is dynamic and the processor sets accessed bits

	mu     oplock.Mutex // held by Scan, Evict and Collapse; guards what follows
	cursor GPA          // where the next eviction begins
	scans  uint64
	held   bool
	page   []byte // a copy that the guest cannot change while it is compressed or sealed
}

// Hold makes Scan, Evict and Collapse do nothing, from its return until it is called with false.
// They flush the stage-2 table, which must not happen while its vCPUs are made or closed.
func (rc *Reclaimer) Hold(hold bool) {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	rc.held = hold
}

// victim is the pages of one chunk that are being evicted.
type victim struct {
	chunk *chunk
	base  GPA
	pages PageSet
	write SwapWrite // nil unless they go to swap
}

// Evict takes up to n pages of at least that age out of RAM, and returns how many it has taken.
// It does not wait for swap: those frames are freed when their write completes. Pages that are
// pinned or were just faulted in stay. The caller holds no lock that an exit needs.
func (rc *Reclaimer) Evict(to Tier, age Age, n int) (taken int) {
	s := rc.space
	if s.pager.backing == nil || to >= SwapIncompressible && s.pager.backing.Swap == nil || to == Compress && s.pager.backing.Store == nil {
		return 0
	}
	rc.mu.Lock()
	defer rc.mu.Unlock()
	if rc.held {
		return 0
	}
	if rc.page == nil {
		rc.page = make([]byte, Page4K)
	}
	e := eviction{space: s, to: to, age: age}
	start := rc.cursor
	rc.eachChunkFrom(start, func(sl *slot, c *chunk, base GPA) bool {
		e.pick(sl, c, base, n-e.taken-e.picked)
		rc.cursor = base + GPA(Page2M)
		if e.picked >= min(evictBatch, n-e.taken) {
			e.finish()
		}
		return e.taken < n && !e.full && e.incompressible < maxIncompressible && e.nonzero < maxNonzero
	})
	e.finish()
	return e.taken
}

// eachChunkFrom calls f for the touched chunks of pageable slots, once round from start, until it
// returns false.
func (rc *Reclaimer) eachChunkFrom(start GPA, f func(sl *slot, c *chunk, base GPA) bool) {
	s := rc.space
	for _, wrapped := range []bool{false, true} {
		for _, sl := range s.slots.all() {
			if !s.pager.pageable(sl) {
				continue
			}
			n := uint64(len(sl.chunks))
			i, end := min(max(uint64(start)>>largeShift, sl.first)-sl.first, n), n
			if wrapped {
				i, end = 0, i
			}
			for ; i < end; i++ {
				if c := &sl.chunks[i]; c.pages.Load() != nil && !f(sl, c, GPA(sl.first+i)<<largeShift) {
					return
				}
			}
		}
	}
}

// eviction is one call of Evict.
type eviction struct {
	space   *Space
	to      Tier
	age     Age
	victims []victim
	picked  int  // pages of victims
	taken   int  // of earlier batches
	full    bool // the Store or swap takes no more now

	incompressible, nonzero int // pages that were looked at in vain
}

// pick marks up to n pages of a chunk as Evicting, and unmaps them.
func (e *eviction) pick(sl *slot, c *chunk, base GPA, n int) {
	s := e.space
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.paging
	if p == nil || p.busy {
		return
	}
	v := victim{chunk: c, base: base, pages: e.candidates(c, base)}
	if v.pages.empty() {
		return
	}
	if e.to >= SwapIncompressible {
		if !sl.holds2M(base) { // the chunk's extent could be that of a neighbouring slot too
			return
		}
		var err error
		if v.write, err = s.pager.backing.Swap.Begin(base, min(n, v.pages.count())); err != nil {
			e.full = !errors.Is(err, ErrNoExtent)
			return
		}
		n, p.extent, p.version = min(n, v.write.Room()), true, s.pager.versions.Add(1)
	}
	v.pages = v.pages.first(n)
	if e.to != SwapCompressed {
		v.pages = s.reclaimer.unmapForEviction(sl, c, base, v.pages)
	}
	p.busy = true
	e.victims, e.picked = append(e.victims, v), e.picked+v.pages.count()
}

// candidates returns the pages of a locked chunk that the eviction may take.
func (e *eviction) candidates(c *chunk, base GPA) PageSet {
	s, p := e.space, c.paging
	pages := p.resident
	switch e.to {
	case SwapCompressed:
		return p.compressed.and(p.ages.atLeast(e.age))
	case DropZeros:
		pages = pages.without(p.nonzero)
	case Compress:
		pages = pages.without(p.incompressible)
	case SwapIncompressible:
		pages = pages.and(p.incompressible)
	}
	if pages = pages.and(p.ages.atLeast(e.age)); pages.empty() {
		return pages
	}
	if s.reclaimer.tracker != nil && e.age > 0 {
		accessed := s.reclaimer.tracker.Accessed(base, false) // since the last scan
		p.touchAll(accessed)
		pages = pages.without(accessed)
	}
	fresh := s.pager.freshIn(p)
	pages = pages.without(fresh[0]).without(fresh[1])
	cells := c.pages.Load()
	for i := range pages.all() {
		switch r := cells[i].load(); {
		case r.pins() > 0:
			pages.remove(i)
		case e.to == DropZeros && !isZero(s.frames.bytes(r.frame(), uint64(Page4K))):
			pages.remove(i)
			p.nonzero.add(i)
			e.nonzero++
		}
	}
	return pages
}

// unmapForEviction makes Present pages Evicting, and returns those for which that has worked. c is locked.
func (rc *Reclaimer) unmapForEviction(sl *slot, c *chunk, base GPA, pages PageSet) (unmapped PageSet) {
	cells := c.pages.Load()
	_ = pages.runs(base, func(g GPA, n uint64) error {
		if err := sl.table.Unmap(g, n); err != nil {
			return err // no frame for a table: the rest stays
		}
		for i := pageIndex(g); i < pageIndex(g)+n>>pageShift; i++ {
			rc.space.pager.set(c, i, frameRecord(Evicting, cells[i].load().frame()))
			unmapped.add(i)
		}
		return nil
	})
	return unmapped
}

// finish waits until nobody can write to the victims any more, and stores them.
func (e *eviction) finish() {
	if len(e.victims) == 0 {
		return
	}
	s := e.space
	s.pager.gap(gapUnmapped)
	if e.to != SwapCompressed {
		s.frames.quiesce()
	}
	for i := range e.victims {
		switch v := e.victims[i]; {
		case e.to == SwapCompressed:
			e.taken += s.reclaimer.demote(v)
		case v.write != nil:
			e.taken += s.reclaimer.swapOut(v)
		default:
			e.compress(v)
		}
	}
	e.victims, e.picked = e.victims[:0], 0
}

// copyEvicting copies page i to the reclaimer's buffer; nil if the page is not Evicting any more.
func (rc *Reclaimer) copyEvicting(c *chunk, i uint64) []byte {
	s := rc.space
	defer s.Leave(s.Enter()) // a Discard may take the frame
	r := c.pages.Load()[i].load()
	if r.state() != Evicting {
		return nil
	}
	copy(rc.page, s.frames.bytes(r.frame(), uint64(Page4K)))
	return rc.page
}

// commit changes an Evicting page's state, and frees its frame unless the new state is Present. It is
// false if the page was accessed or discarded meanwhile. c is locked.
func (rc *Reclaimer) commit(c *chunk, i uint64, to record) bool {
	s := rc.space
	r := c.pages.Load()[i].load()
	switch {
	case r.state() != Evicting:
		return false
	case to.present():
		s.pager.set(c, i, presentRecord(r.frame()))
		return false
	}
	s.pager.set(c, i, to)
	s.frames.give(r.frame(), Page4K)
	s.pager.counters.evicted.Add(1)
	return true
}

// compress serves the tiers DropZeros and Compress.
func (e *eviction) compress(v victim) {
	s, c := e.space, v.chunk
	for i := range v.pages.all() {
		page := s.reclaimer.copyEvicting(c, i)
		if page == nil {
			continue
		}
		to, err := record(Present), error(nil)
		if isZero(page) {
			to = record(Zero)
		} else if e.to == Compress && !e.full {
			var h Handle
			if h, err = s.pager.backing.Store.Put(page); err == nil {
				to = handleRecord(h)
			}
			e.full = errors.Is(err, ErrNoFrames)
		}
		s.pager.gap(gapCopied)
		c.mu.Lock()
		if s.reclaimer.commit(c, i, to) {
			e.taken++
		} else if to.state() == Compressed {
			s.pager.backing.Store.Free(to.handle())
		} else if errors.Is(err, ErrIncompressible) {
			c.paging.incompressible.add(i)
			e.incompressible++
		}
		c.mu.Unlock()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s.reclaimer.disown(v)
}

// disown ends an eviction's ownership of its chunk, which is locked.
func (rc *Reclaimer) disown(v victim) {
	v.chunk.paging.busy = false
	rc.space.pager.tidy(v.chunk, v.base)
}

var zeroPage [Page4K]byte

func isZero(page []byte) bool { return bytes.Equal(page, zeroPage[:]) }
