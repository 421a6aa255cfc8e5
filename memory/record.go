package memory

import (
	"sync"
	"sync/atomic"
)

// State is the location of a guest page's content.
type State uint8

const (
	Absent     State = iota // the guest's, but untouched: reads as zeros, has no frame
	Zero                    // given back by Discard: reads as zeros, has no frame
	Present                 // in a frame
	Unplugged               // of a whole chunk in a Hotplug slot: no RAM
	Evicting                // in a frame that is unmapped; an access takes it back
	Compressed              // in the Store
	Swapped                 // in swap
	Loading                 // in swap, and being read into its frame
	Remote                  // at the source of a post-copy migration
	Lost                    // unreadable
	numStates
)

// record is what a Space knows of one frame, or of a page that has none. The
// Space that holds the record owns the frame, and nobody else refers to it.
//
//	bits 3:0    state
//	bit  4      a Remote page was requested
//	bits 23:8   pins, when Present
//	bits 63:24  number of the frame's first 4 KiB, or the Handle when Compressed
type record uint64

const (
	recordStateMask = 15
	recordRequested = 1 << 4
	recordPin       = 1 << 8
	recordMaxPins   = 1<<16 - 1
	recordFrame     = 24
)

func frameRecord(s State, h HPA) record { return record(h)>>pageShift<<recordFrame | record(s) }
func presentRecord(h HPA) record        { return frameRecord(Present, h) }
func handleRecord(h Handle) record      { return record(h)<<recordFrame | record(Compressed) }

func (r record) state() State   { return State(r & recordStateMask) }
func (r record) present() bool  { return r.state() == Present }
func (r record) pins() uint64   { return uint64(r) / recordPin & recordMaxPins }
func (r record) frame() HPA     { return HPA(r >> recordFrame << pageShift) }
func (r record) handle() Handle { return Handle(r >> recordFrame) }
func (r record) inSwap() bool   { return r.state() == Swapped || r.state() == Loading }

// holds reports whether the record's page has a content of its own.
func (r record) holds() bool { return r.present() || r.state() >= Evicting }

// cell holds a record. It changes only under its chunk's lock, except for unpin, and may be
// read by anyone in a Section. Nobody stores to a cell that has pins.
type cell struct{ bits atomic.Uint64 }

func (c *cell) load() record   { return record(c.bits.Load()) }
func (c *cell) store(r record) { c.bits.Store(uint64(r)) }

// pin adds a pin to a Present record. The chunk is locked.
func (c *cell) pin() { c.bits.Add(recordPin) }

// unpin takes one away. It needs no lock: whoever holds that and finds no pin may rely on it,
// and whoever finds one leaves the frame alone.
func (c *cell) unpin() { c.bits.Add(^uint64(recordPin - 1)) }

// chunk is an aligned 2 MiB of guest-physical memory: one frame of that size,
// or 512 pages, whose records exist from the first touch of one of them.
type chunk struct {
	mu    sync.Mutex
	whole cell
	pages atomic.Pointer[[entryCount]cell]
	// paging is nil unless pages may be away: in a dynamic Space, and after a post-copy migration.
	paging *paging
}

// chunkBytes and pagesBytes are the sizes of a chunk and of its page records.
const (
	chunkBytes = 32
	pagesBytes = entryCount * 8
)

// pageIndex is g's number among the pages of its chunk.
func pageIndex(g GPA) uint64 { return uint64(g) >> pageShift % entryCount }

// touched reports whether some page of the chunk may have a frame.
func (c *chunk) touched() bool { return c.whole.load().present() || c.pages.Load() != nil }

// setPages gives a locked chunk without a frame zeroed page records. Its pages are Absent even if it was
// discarded whole: it is in use again, and would have got a large frame if one were free.
func (c *chunk) setPages(cells *[entryCount]cell) {
	c.pages.Store(cells)
	c.whole.store(0)
}

// cellOf is the cell that speaks for g. The chunk is locked.
func (c *chunk) cellOf(g GPA) *cell {
	if p := c.pages.Load(); p != nil {
		return &p[pageIndex(g)]
	}
	return &c.whole
}

// frame is a frame of a guest: size bytes at gpa.
type frame struct {
	gpa  GPA
	hpa  HPA
	size PageSize
}

// mapsLarge reports whether the chunk, which is locked, is one frame of 2 MiB to the guest.
func (c *chunk) mapsLarge() bool {
	return c.whole.load().present() || c.paging != nil && c.paging.large
}

// frameOf is the frame behind g. In a Section it needs no lock, but may then miss a page that is
// becoming Present: only the lock tells where a page without a frame is.
func (c *chunk) frameOf(g GPA) (frame, bool) {
	if r := c.whole.load(); r.present() {
		return frame{g &^ largeMask, r.frame(), Page2M}, true
	}
	p := c.pages.Load()
	if p == nil {
		return frame{}, false
	}
	r := p[pageIndex(g)].load()
	return frame{g &^ pageMask, r.frame(), Page4K}, r.present()
}
