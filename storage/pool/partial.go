package pool

import (
	"fmt"
	"math/bits"
	"sync/atomic"
)

// A small write to an extent that its volume does not own takes a new extent, but fills only the
// granules that it touches. The new extent is partial: its missing granules read from its parent, which
// is what the volume had there before. That is another extent, perhaps partial itself, or a hole.
//
// Being partial is a property of the pool's extent, so maps, snapshots and reverts do not know of it.
// A partial extent has a reference to its parent that does not count as kept: the parent can always be
// freed by a merge (merge.go).

const (
	granules   = 64   // of an extent, at most
	minGranule = 4096 // bytes
	// maxDepth is the most partial extents that a read goes through.
	maxDepth = 16

	partialsPerPage  = 255 // so that a page fills a size class of the heap
	partialPageBytes = 4096
)

// granule is the unit in which a partial extent is filled, in bytes.
func (l *layout) granule() uint64 { return max(l.extent/granules, minGranule) }

// granuleMask returns the granules that n bytes at an offset touch, all in one extent. n is not 0.
func (l *layout) granuleMask(at, n uint64) uint64 {
	shift := bits.TrailingZeros64(l.granule())
	at &= l.extent - 1
	first, last := at>>shift, (at+n-1)>>shift
	return ^uint64(0) >> (63 - last) >> first << first
}

func (l *layout) allGranules() uint64 { return l.granuleMask(0, l.extent) }

// partial says what an extent lacks. The zero value is a whole extent.
type partial struct {
	missing uint64 // a bit for each granule
	parent  uint32 // as a slot of a leaf: an extent plus one, a zero mark, or 0
}

// hasExtent reports whether a slot names an extent of the pool.
func hasExtent(slot uint32) bool { return slot != 0 && !isMark(slot) }

// partials is the table of partial extents. Requests read it without a lock; changes need metadata.mu.
type partials struct {
	directory atomic.Pointer[[]atomic.Pointer[partialPage]]
	count     int
	reserved  int // writes in flight that will add one
	limit     int // of both together, in a pool of a fixed size
	bytes     int64
	unmerged  bool // a parent may have lost its last keeper since the last pass of the merger began
}

type partialPage struct {
	missing [partialsPerPage]atomic.Uint64
	parent  [partialsPerPage]atomic.Uint32
	// position is the index at which each extent is mapped in its volumes. It is only a hint. metadata.mu protects it.
	position [partialsPerPage]uint32
	used     int
}

func (t *partials) pages() []atomic.Pointer[partialPage] {
	if d := t.directory.Load(); d != nil {
		return *d
	}
	return nil
}

func (t *partials) page(extent uint32) *partialPage {
	if pages := t.pages(); int(extent/partialsPerPage) < len(pages) {
		return pages[extent/partialsPerPage].Load()
	}
	return nil
}

// get returns what an extent lacks. During a change it may pair the new granules with the old parent,
// which has them too and is not freed before the caller leaves its gate.
func (t *partials) get(extent uint32) partial {
	if page := t.page(extent); page != nil {
		return page.at(extent % partialsPerPage)
	}
	return partial{}
}

func (p *partialPage) at(i uint32) partial {
	parent := p.parent[i].Load() // first, since it is stored last
	return partial{p.missing[i].Load(), parent}
}

func (t *partials) position(extent uint32) uint32 {
	if page := t.page(extent); page != nil {
		return page.position[extent%partialsPerPage]
	}
	return 0
}

// setPosition records where a partial extent is mapped. It must not be called for a whole extent.
func (t *partials) setPosition(extent, n uint32) { t.page(extent).position[extent%partialsPerPage] = n }

// each visits the partial extents of a page.
func (p *partialPage) each(index int, f func(extent uint32, x partial)) {
	for i := uint32(0); p != nil && i < partialsPerPage; i++ {
		if x := p.at(i); x.missing != 0 {
			f(uint32(index)*partialsPerPage+i, x)
		}
	}
}

func (t *partials) each(f func(extent uint32, x partial)) {
	for i, pages := 0, t.pages(); i < len(pages); i++ {
		pages[i].Load().each(i, f)
	}
}

// depth returns the number of partial extents from a slot down, or more than maxDepth.
func (t *partials) depth(slot uint32) (n int) {
	for ; hasExtent(slot) && n <= maxDepth; n++ {
		x := t.get(slot - 1)
		if x.missing == 0 {
			break
		}
		slot = x.parent
	}
	return n
}

// addPage makes the page of an extent.
func (t *partials) addPage(extent uint32) *partialPage {
	pages, index := t.pages(), int(extent/partialsPerPage)
	if index >= len(pages) {
		longer := make([]atomic.Pointer[partialPage], index+1+index/4)
		for i := range pages {
			longer[i].Store(pages[i].Load())
		}
		t.bytes += tableBytes(len(longer) - len(pages))
		t.directory.Store(&longer)
		pages = longer
	}
	page := new(partialPage)
	pages[index].Store(page)
	t.bytes += partialPageBytes
	return page
}

// setPartial changes the table. References are the caller's business.
func (s *state) setPartial(extent uint32, x partial) {
	t := &s.partials
	was := t.get(extent).missing != 0
	if !was && x.missing == 0 {
		return
	}
	page := t.page(extent)
	if page == nil {
		page = t.addPage(extent)
	} else {
		s.preservePartials(page)
	}
	switch {
	case x.missing == 0:
		x.parent = 0
		page.used, t.count = page.used-1, t.count-1
	case !was:
		page.used, t.count = page.used+1, t.count+1
	}
	page.missing[extent%partialsPerPage].Store(x.missing)
	page.parent[extent%partialsPerPage].Store(x.parent)
	if page.used == 0 {
		t.pages()[extent/partialsPerPage].Store(nil)
		t.bytes -= partialPageBytes
	}
}

// dropPartial is called for an extent that has become free.
func (s *state) dropPartial(extent uint32) {
	if s.replaying || s.partials.count == 0 {
		return
	}
	x := s.partials.get(extent)
	s.setPartial(extent, partial{})
	if hasExtent(x.parent) {
		s.unrefer(x.parent - 1)
	}
}

// changePartial records that an extent lacks less. A parent that it no longer needs goes to gone.
func (m *metadata) changePartial(extent uint32, x partial, gone *pendingFree) {
	s := m.state
	old := s.partials.get(extent)
	if x.missing == 0 {
		x.parent = 0
	}
	if x.parent != old.parent && hasExtent(old.parent) {
		gone.parents = append(gone.parents, old.parent-1)
	}
	if x.parent != old.parent && hasExtent(x.parent) {
		s.all.add(x.parent - 1)
	}
	s.setPartial(extent, x)
	m.pending.partial(extent, x)
}

// mapPartial maps extent n of a volume to a new one, whose parent is what the volume had there.
func (m *metadata) mapPartial(v *volume, n, extent uint32, missing uint64) {
	s := m.state
	x := partial{missing, v.slot(n)}
	s.setPartial(extent, x)
	s.partials.setPosition(extent, n)
	m.mapRun(v, n, extent, 1, new(pendingFree)) // the slot's reference to the parent goes to the new extent
	if hasExtent(x.parent) && s.kept.drop(x.parent-1) {
		s.partials.unmerged = true
	}
	m.pending.partial(extent, x)
}

// A replay keeps the table apart from the references until its end. So it has the partial extents of
// a capture, which no map in the journal names yet, and those that were freed, until a recordMap
// gives them out again.

func (s *state) replayPartial(extent uint32, x partial) error {
	if x.parent == storedMark+1 {
		x.parent = zeroMark
	} else if x.parent > s.count {
		return fmt.Errorf("the parent of extent %d is extent %d of %d", extent, x.parent-1, s.count)
	}
	if l := (layout{extent: s.extent}); extent >= s.count || x.missing&^l.allGranules() != 0 {
		return fmt.Errorf("extent %d of %d cannot lack the granules %#x", extent, s.count, x.missing)
	}
	if s.elastic {
		s.cover(max(extent+1, x.parent&^zeroMark))
	}
	s.setPartial(extent, x)
	return s.chargeFor(0)
}

// referParents ends a replay: it counts the references to parents, and forgets the extents that
// are free.
func (s *state) referParents() (err error) {
	t := &s.partials
	var mapped []uint32
	t.each(func(e uint32, _ partial) {
		if !s.all.has(e) {
			return
		}
		mapped = append(mapped, e)
		if t.depth(e+1) > maxDepth {
			err = fmt.Errorf("%w: extent %d has more than %d parents", ErrDamaged, e, maxDepth)
		}
	})
	if err != nil {
		return err
	}
	for _, e := range mapped {
		for first, x := true, t.get(e); first && hasExtent(x.parent); x = t.get(x.parent - 1) {
			first = !s.all.has(x.parent - 1)
			s.all.add(x.parent - 1)
		}
	}
	t.each(func(e uint32, _ partial) {
		if !s.all.has(e) {
			s.setPartial(e, partial{})
		}
	})
	t.unmerged = t.count > 0
	return nil
}
