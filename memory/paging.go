package memory

import (
	"sync/atomic"
	"time"
)

// paging is the state of a chunk whose pages may be evicted. The chunk has page records, and its lock
// guards all of this. It may be in a frame, so it must not point to the heap.
type paging struct {
	slab    *slab // that holds it; nil on the heap
	records HPA   // the frame of the page records, if slab is set

	ages       ages
	resident   PageSet // Present
	compressed PageSet
	// nonzero and incompressible are what evictions have found of pages that were not accessed since.
	nonzero, incompressible PageSet
	// fresh pages were faulted in during the period freshAt and the one before. They are not
	// evicted: the pages of one instruction must not evict each other.
	fresh   [2]PageSet
	freshAt int64

	swapped int    // pages that are Swapped or Loading
	version uint64 // of the swap extent's content; no two in a Space are equal
	extent  bool   // it has one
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

const freshPeriod = 500 * time.Millisecond

// pager changes the states of a Space's pages, and fetches those that are not in RAM. The state of
// a page is in its chunk, whose lock the caller holds.
type pager struct {
	frames  *frameAccount
	waiters *waitQueue
	backing *Backing // nil unless the Space is dynamic
	remote  *remoteSource
	made    time.Time
	onGap   func(gapKind)

	records  recordStore
	loads    loadSet
	versions atomic.Uint64 // the last paging.version
	// oldArrived is set after pages became resident without an access; see Reclaimer.oldest.
	oldArrived atomic.Bool
	counters   counters
	loss       lossReporter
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

// ensurePaging makes c.paging if there is none. c is locked and has no frame of 2 MiB. The error is ErrNoFrames.
func (pg *pager) ensurePaging(sl *slot, c *chunk) error {
	switch {
	case c.paging != nil:
	case sl.offHeap:
		cells, p, err := pg.records.alloc()
		if err != nil {
			return err
		}
		p.ages, c.paging = oldest, p
		c.setPages(cells)
	default:
		p := &paging{ages: oldest}
		cells := pg.pagesOf(c)
		for i := range cells {
			if cells[i].load().present() {
				p.resident.add(uint64(i))
			}
		}
		pg.records.bytes.Add(pagingBytes)
		c.paging = p
	}
	return nil
}

// set changes the state of page i, which has no pins. c is locked and has page records.
func (pg *pager) set(c *chunk, i uint64, r record) {
	cell := &c.pages.Load()[i]
	old := cell.load()
	from, to := old.state(), r.state()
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
		pg.loads.end(old)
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
	p := c.paging
	c.pages.Store(nil)
	c.paging = nil
	switch {
	case p == nil:
		pg.records.bytes.Add(^uint64(pagesBytes - 1))
	case p.slab == nil:
		pg.records.bytes.Add(^(pagesBytes + pagingBytes - 1))
	default:
		pg.records.retire(p)
	}
}

// dropBusy removes the page records that writes to swap still hold in a closed slot.
func (pg *pager) dropBusy(sl *slot) {
	for i := range sl.chunks {
		c := &sl.chunks[i]
		c.mu.Lock()
		if c.paging != nil {
			pg.dropPages(c)
		}
		c.mu.Unlock()
	}
}

// releaseExtent frees a swap extent that holds no page.
func (pg *pager) releaseExtent(p *paging, base GPA) {
	if p.extent && p.swapped == 0 && !p.busy {
		p.extent, p.version = false, pg.versions.Add(1)
		pg.backing.Swap.Release(base)
	}
}

// install makes the 2 MiB frame h, which is split, the pages of a chunk with paging that has none.
func (pg *pager) install(c *chunk, h HPA) {
	cells, p := c.pages.Load(), c.paging
	for i := range cells {
		cells[i].store(presentRecord(h + HPA(i)<<pageShift))
	}
	p.large, p.resident, pg.freshIn(p)[0] = true, allPages, allPages
	pg.counters.active.Add(entryCount)
}

// pagesOf makes the page records of c on the heap, if there are none. c is locked and has no frame of 2 MiB.
func (pg *pager) pagesOf(c *chunk) *[entryCount]cell {
	if c.pages.Load() == nil {
		pg.records.bytes.Add(pagesBytes)
		c.setPages(new([entryCount]cell))
	}
	return c.pages.Load()
}

// breakWhole splits the 2 MiB frame h of a chunk without page records, and gives the chunk a record for each page. It
// reports false if the allocator cannot split the frame. A pageable chunk never has a whole frame.
func (pg *pager) breakWhole(c *chunk, h HPA) bool {
	if !pg.frames.alloc.Split(h) {
		return false
	}
	p := new([entryCount]cell)
	for i := range p {
		p[i].store(presentRecord(h + HPA(i)<<pageShift))
	}
	pg.records.bytes.Add(pagesBytes)
	c.pages.Store(p)
	c.whole.store(0)
	return true
}

// pageable reports whether pages of the slot may be evicted.
func (pg *pager) pageable(sl *slot) bool { return pg.backing != nil && sl.plainRAM() }
