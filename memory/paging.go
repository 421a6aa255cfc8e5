package memory

import (
	"slices"
	"sync/atomic"
	"time"
)

// paging is the state of a chunk whose pages may be evicted. The chunk has page records, and its lock
// guards all of this.
type paging struct {
	ages       ages
	resident   PageSet // Present
	compressed PageSet
	// nonzero and incompressible are what evictions have found of pages that were not accessed since.
	nonzero, incompressible PageSet
	// fresh pages were faulted in during the period freshAt and the one before. They are not
	// evicted: the pages of one instruction must not evict each other.
	fresh   [2]PageSet
	freshAt int64

	loads   []*load // in flight, one for each Loading page
	swapped int     // pages that are Swapped or Loading
	writes  uint32  // counts changes of the swap extent
	extent  bool    // it has one
	// A fault on page nextFault is sequential, and reads twice the window of the last.
	nextFault, window uint16

	// large: all pages are Present, in the frames of one aligned 2 MiB, and are mapped as one.
	large bool
	// probe counts down the scans for which a large chunk is mapped in small pages.
	probe uint8
	// busy: an eviction or a collapse owns the chunk. One at a time does, so that an older write
	// to swap cannot land after a newer one.
	busy bool
	// collapsing: faults wait, instead of taking an Evicting page back.
	collapsing bool
}

const (
	pagingBytes = 704
	freshPeriod = 500 * time.Millisecond
)

// pager changes the states of a Space's pages, and fetches those that are not in RAM. The state of
// a page is in its chunk, whose lock the caller holds.
type pager struct {
	frames  *frameAccount
	waiters *waitQueue
	backing *Backing // nil unless the Space is dynamic
	remote  *remoteSource
	made    time.Time
	onGap   func(gapKind)

	records  atomic.Uint64 // bytes in page records
	counters counters
	loss     lossReporter
}

// counters are the figures of a Space's paging.
type counters struct {
	pages   [numStates]atomic.Int64 // from Evicting on
	active  atomic.Int64            // pages below ColdAge at the last scan
	large   atomic.Int64            // of those, in large mappings
	loaded  atomic.Uint64           // pages that faults took from the Store or from swap
	evicted atomic.Uint64
}

// Usage counts the pages of a Space by location, in bytes.
type Usage struct {
	Resident   uint64
	Compressed uint64 // before compression
	Swapped    uint64
	Remote     uint64
	Lost       uint64
	Writing    uint64 // of Resident: being evicted
	Plugged    uint64 // hot-added
	// Active is what was accessed within ColdAge scans, and ActiveLarge the part of it in large pages.
	Active, ActiveLarge uint64
	// Evicted and Refaulted count what has left RAM, and what faults have fetched back.
	Evicted, Refaulted uint64
	// Stalled adds up the time for which accesses have waited.
	Stalled time.Duration
}

// Usage takes no lock.
func (s *Space) Usage() Usage {
	c := &s.pager.counters
	bytes := func(st State) uint64 { return uint64(max(c.pages[st].Load(), 0)) << pageShift }
	return Usage{
		Resident: s.Used(), Compressed: bytes(Compressed), Swapped: bytes(Swapped) + bytes(Loading),
		Remote: bytes(Remote), Lost: bytes(Lost), Writing: bytes(Evicting), Plugged: s.hotplug.plugged.Load(),
		Active: uint64(c.active.Load()) << pageShift, ActiveLarge: uint64(c.large.Load()) << pageShift,
		Evicted: c.evicted.Load() << pageShift, Refaulted: c.loaded.Load() << pageShift,
		Stalled: time.Duration(s.waiters.stalled.Load()),
	}
}

// pagingOf makes c.paging if there is none. c is locked and has no frame of 2 MiB.
func (pg *pager) pagingOf(c *chunk) *paging {
	if c.paging == nil {
		p := &paging{ages: oldest}
		cells := pg.pagesOf(c)
		for i := range cells {
			if cells[i].load().present() {
				p.resident.add(uint64(i))
			}
		}
		pg.records.Add(pagingBytes)
		c.paging = p
	}
	return c.paging
}

// set changes the state of page i, which has no pins. c is locked and has page records.
func (pg *pager) set(c *chunk, i uint64, r record) {
	cell := &c.pages.Load()[i]
	from, to := cell.load().state(), r.state()
	cell.store(r)
	p := c.paging
	if p == nil {
		return
	}
	switch from {
	case Present:
		p.resident.remove(i)
		p.large, p.probe = false, 0
	case Compressed:
		p.compressed.remove(i)
	case Loading:
		p.loads = slices.DeleteFunc(p.loads, func(l *load) bool { return pageIndex(l.gpa) == i })
		fallthrough
	case Swapped:
		p.swapped--
	}
	switch to {
	case Present:
		p.resident.add(i)
	case Compressed:
		p.compressed.add(i)
	case Swapped, Loading:
		p.swapped++
	}
	if from >= Evicting {
		pg.counters.pages[from].Add(-1)
	}
	if to >= Evicting {
		pg.counters.pages[to].Add(1)
	}
}

// touch notes an access to page i.
func (p *paging) touch(i uint64) {
	p.ages.resetPage(i)
	p.nonzero.remove(i)
	p.incompressible.remove(i)
}

// touchAll notes an access to each of the pages.
func (p *paging) touchAll(pages PageSet) {
	p.ages.reset(pages)
	p.nonzero, p.incompressible = p.nonzero.without(pages), p.incompressible.without(pages)
}

// arrive makes page i Present in a frame, for an access that is about to follow.
func (pg *pager) arrive(c *chunk, i uint64, h HPA) {
	pg.set(c, i, presentRecord(h))
	pg.freshIn(c.paging)[0].add(i)
	if c.paging.ages.of(i) >= ColdAge {
		pg.counters.active.Add(1) // a working set that grows is known before the next scan
	}
	c.paging.touch(i)
}

// freshIn returns a chunk's fresh pages of this period and of the last.
func (pg *pager) freshIn(p *paging) *[2]PageSet {
	switch now := int64(time.Since(pg.made) / freshPeriod); now - p.freshAt {
	case 0:
	case 1:
		p.fresh, p.freshAt = [2]PageSet{1: p.fresh[0]}, now
	default:
		p.fresh, p.freshAt = [2]PageSet{}, now
	}
	return &p.fresh
}

// tidy frees what the chunk at base no longer needs: its swap extent, and its page records if no
// page is left. Then it can have a frame of 2 MiB again. c is locked.
func (pg *pager) tidy(c *chunk, base GPA) {
	cells, p := c.pages.Load(), c.paging
	if p != nil {
		if p.busy {
			return // its owner calls again
		}
		pg.releaseExtent(p, base)
		if !p.resident.empty() {
			return
		}
	}
	if cells == nil {
		return
	}
	for i := range cells {
		if cells[i].load().holds() {
			return
		}
	}
	c.whole.store(record(Zero))
	pg.dropPages(c)
}

// dropPages removes the page records of a chunk whose whole record is valid.
func (pg *pager) dropPages(c *chunk) {
	c.pages.Store(nil)
	pg.records.Add(^uint64(pagesBytes - 1))
	if c.paging != nil {
		c.paging = nil
		pg.records.Add(^uint64(pagingBytes - 1))
	}
}

// releaseExtent frees a swap extent that holds no page.
func (pg *pager) releaseExtent(p *paging, base GPA) {
	if p.extent && p.swapped == 0 && !p.busy {
		p.extent = false
		p.writes++
		pg.backing.Swap.Release(base)
	}
}

// install assigns a frame of 2 MiB to an untouched chunk. One that can be evicted has page records at
// once.
func (pg *pager) install(sl *slot, c *chunk, h HPA) {
	if !pg.pageable(sl) || !pg.breakWhole(c, h) {
		c.whole.store(presentRecord(h))
		return
	}
	p := pg.pagingOf(c)
	p.large, pg.freshIn(p)[0] = true, allPages
	pg.counters.active.Add(entryCount)
}

// pagesOf makes the page records of c if there are none. c is locked and has
// no frame of 2 MiB; its state goes to every page.
func (pg *pager) pagesOf(c *chunk) *[entryCount]cell {
	if p := c.pages.Load(); p != nil {
		return p
	}
	p := new([entryCount]cell)
	for i := range p {
		p[i].store(c.whole.load())
	}
	pg.records.Add(pagesBytes)
	c.pages.Store(p)
	c.whole.store(0)
	return p
}

// breakWhole gives a chunk without page records those of the 2 MiB frame h, if the allocator can split it.
func (pg *pager) breakWhole(c *chunk, h HPA) bool {
	if split, ok := pg.frames.alloc.(Splitter); !ok || !split.Split(h) {
		return false
	}
	p := new([entryCount]cell)
	for i := range p {
		p[i].store(presentRecord(h + HPA(i)<<pageShift))
	}
	pg.records.Add(pagesBytes)
	c.pages.Store(p)
	c.whole.store(0)
	return true
}

// pageable reports whether pages of the slot may be evicted.
func (pg *pager) pageable(sl *slot) bool { return pg.backing != nil && !sl.ReadOnly && !sl.movable() }
