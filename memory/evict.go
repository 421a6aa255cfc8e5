package memory

import (
	"bytes"
	"errors"
	"sync"
)

// victim is the pages of one chunk that are being evicted.
type victim struct {
	chunk *chunk
	base  GPA
	pages PageSet
	write SwapWrite // nil unless they go to swap
}

// evictor is one worker of an eviction.
type evictor struct {
	*eviction
	victims    []victim
	picked     int // pages of victims
	oldestSeen Age
	page       [Page4K]byte // a copy that the guest cannot change while it is compressed or sealed
}

var evictors = sync.Pool{New: func() any { return new(evictor) }}

// pick marks the pages of a chunk that the eviction may take as Evicting, and unmaps them.
func (e *evictor) pick(sl *slot, c *chunk, base GPA) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// The extent of a chunk that is not all in the slot could belong to a neighbouring slot too.
	p := c.paging
	if p == nil || e.to >= SwapIncompressible && !sl.holds2M(base) {
		return
	}
	pages := p.pagesFor(e.to)
	oldest := p.ages.oldestOf(pages)
	e.oldestSeen = max(e.oldestSeen, oldest)
	if p.busy || oldest < e.age {
		return
	}
	v := victim{chunk: c, base: base, pages: e.candidates(c, base, pages)}
	if v.pages.empty() {
		return
	}
	claimed := e.claim(v.pages.count())
	if claimed > 0 && e.own(sl, &v, claimed) {
		n := v.pages.count()
		e.victims, e.picked, claimed = append(e.victims, v), e.picked+n, claimed-n
	}
	e.unclaim(claimed)
}

// own makes the evictor the owner of a locked chunk, for up to n of the victim's pages. It is false if
// swap takes none.
func (e *evictor) own(sl *slot, v *victim, n int) bool {
	s, p := e.space, v.chunk.paging
	if e.to >= SwapIncompressible {
		var err error
		if v.write, err = s.pager.backing.Swap.Begin(v.base, n); err != nil {
			if !errors.Is(err, ErrNoExtent) {
				e.full.Store(true)
			}
			return false
		}
		n, p.extent, p.version = min(n, v.write.Room()), true, s.pager.versions.Add(1)
	}
	v.pages = v.pages.first(n)
	if e.to != SwapCompressed {
		v.pages = s.reclaimer.unmapForEviction(sl, v.chunk, v.base, v.pages)
	}
	p.busy = true
	return true
}

// pagesFor returns the pages, of any age, that are worth a tier's try.
func (p *paging) pagesFor(to Tier) PageSet {
	switch to {
	case DropZeros:
		return p.resident.without(p.nonzero)
	case Compress:
		return p.resident.without(p.incompressible)
	case SwapIncompressible:
		return p.resident.and(p.incompressible)
	case SwapCompressed:
		return p.compressed
	}
	return p.resident
}

// candidates returns which of the tier's pages in a locked chunk the eviction may take.
func (e *eviction) candidates(c *chunk, base GPA, pages PageSet) PageSet {
	s, p := e.space, c.paging
	if pages = pages.and(p.ages.atLeast(e.age)); pages.empty() || e.to == SwapCompressed {
		return pages
	}
	if s.reclaimer.tracker != nil && e.age > 0 {
		accessed := s.reclaimer.tracker.Accessed(base, false) // since the last scan
		p.touchAll(accessed)
		pages = pages.without(accessed)
	}
	fresh := s.pager.freshIn(p)
	pages = pages.without(fresh[0]).without(fresh[1])
	cells, nonzero := c.pages.Load(), int64(0)
	for i := range pages.all() {
		switch r := cells[i].load(); {
		case r.pins() > 0:
			pages.remove(i)
		case e.to == DropZeros && !isZero(s.frames.bytes(r.frame(), uint64(Page4K))):
			pages.remove(i)
			p.nonzero.add(i)
			nonzero++
		}
	}
	e.nonzero.Add(nonzero)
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
func (e *evictor) finish() {
	if len(e.victims) == 0 {
		return
	}
	s := e.space
	s.pager.gap(gapUnmapped)
	if e.to != SwapCompressed {
		s.frames.quiesce()
	}
	for _, v := range e.victims {
		switch {
		case e.to == SwapCompressed:
			e.picked -= e.demote(v)
		case v.write != nil:
			e.picked -= e.swapOut(v)
		default:
			e.picked -= e.compress(v)
		}
	}
	e.unclaim(e.picked)
	clear(e.victims)
	e.victims, e.picked = e.victims[:0], 0
}

// copyEvicting copies page i to the evictor's buffer; nil if the page is not Evicting any more.
func (e *evictor) copyEvicting(c *chunk, i uint64) []byte {
	s := e.space
	defer s.Leave(s.Enter()) // a Discard may take the frame
	r := c.pages.Load()[i].load()
	if r.state() != Evicting {
		return nil
	}
	copy(e.page[:], s.frames.bytes(r.frame(), uint64(Page4K)))
	return e.page[:]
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
func (e *evictor) compress(v victim) (taken int) {
	s, c := e.space, v.chunk
	for i := range v.pages.all() {
		page := e.copyEvicting(c, i)
		if page == nil {
			continue
		}
		to, err := record(Present), error(nil)
		if isZero(page) {
			to = record(Zero)
		} else if e.to == Compress && !e.full.Load() {
			var h Handle
			if h, err = s.pager.backing.Store.Put(page); err == nil {
				to = handleRecord(h)
			} else if errors.Is(err, ErrNoFrames) {
				e.full.Store(true)
			}
		}
		s.pager.gap(gapCopied)
		c.mu.Lock()
		if s.reclaimer.commit(c, i, to) {
			taken++
		} else if to.state() == Compressed {
			s.pager.backing.Store.Free(to.handle())
		} else if errors.Is(err, ErrIncompressible) {
			c.paging.incompressible.add(i)
			e.incompressible.Add(1)
		}
		c.mu.Unlock()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s.reclaimer.disown(v)
	return taken
}

// disown ends an eviction's ownership of its chunk, which is locked.
func (rc *Reclaimer) disown(v victim) {
	v.chunk.paging.busy = false
	rc.space.pager.tidy(v.chunk, v.base)
}

var zeroPage [Page4K]byte

func isZero(page []byte) bool { return bytes.Equal(page, zeroPage[:]) }
