package memory

import (
	"fmt"
	"sync"
)

// awayBuffer takes pages from the Backing. If ReadAt passed its caller's buffer on, each small one
// of a device would have to be on the heap.
type awayBuffer [SwapReadPages << pageShift]byte

var awayBuffers = sync.Pool{New: func() any { return new(awayBuffer) }}

// readMissing reads from a page that had no frame a moment ago, and perhaps from those behind it.
// Whole pages are read from where they are and stay there, so live migration and snapshots need no
// frame. 0 means try again.
func (s *Space) readMissing(sl *slot, p []byte, a GPA, abort func() error) (int, error) {
	off := uint64(a) & pageMask
	page := p[:min(uint64(len(p)), uint64(Page4K)-off)]
	whole := len(page) == int(Page4K)
	c := sl.chunk(a)
	c.mu.Lock()
	r := c.cellOf(a).load()
	switch st := r.state(); {
	case s.closed.Load():
		c.mu.Unlock()
		return 0, ErrClosed
	case st == Present:
		c.mu.Unlock()
		return 0, nil
	case !r.holds():
		c.mu.Unlock()
		clear(page)
		return len(page), nil
	case st == Evicting:
		defer c.mu.Unlock()
		return copy(page, s.frames.bytes(r.frame()+HPA(off), uint64(len(page)))), nil
	case st == Compressed && whole:
		defer c.mu.Unlock()
		buf := awayBuffers.Get().(*awayBuffer)
		defer awayBuffers.Put(buf)
		if err := s.pager.backing.Store.Get(r.handle(), buf[:Page4K]); err != nil {
			return 0, fmt.Errorf("%w: %w", lostAt(a), err)
		}
		return copy(page, buf[:]), nil
	case st == Lost && whole:
		c.mu.Unlock()
		return 0, lostAt(a)
	case r.inSwap() && whole:
		return s.pager.readSwapped(c, p, a, abort)
	}
	c.mu.Unlock()
	return 0, s.waiters.insist(func() error { return s.fault(s.slots.find(a), a, Read) }, abort)
}

// readSwapped reads a run of swapped pages. It is called with c locked, and unlocks it.
func (pg *pager) readSwapped(c *chunk, p []byte, a GPA, abort func() error) (int, error) {
	cells, first := c.pages.Load(), pageIndex(a)
	most := min(uint64(len(p))>>pageShift, SwapReadPages, entryCount-first)
	n := uint64(1)
	for n < most && cells[first+n].load().inSwap() {
		n++
	}
	version := c.paging.version
	c.mu.Unlock()

	buf := awayBuffers.Get().(*awayBuffer)
	defer awayBuffers.Put(buf)
	r := &swapRead{waiters: pg.waiters, into: buf[:n<<pageShift]}
	pg.backing.Swap.Read(a, int(n), r.done)
	if err := pg.waiters.waitFor(r.pending, abort); err != nil {
		r.abandon()
		return 0, err
	}
	pg.gap(gapSwapRead)

	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.paging == nil || c.paging.version != version:
		return 0, nil // the slots may have been reused
	case r.err != nil:
		return 0, fmt.Errorf("%w: swap: %w", lostAt(a), r.err)
	}
	return copy(p, buf[:n<<pageShift]), nil
}

// swapRead is a read from swap into a buffer that the caller may abandon.
type swapRead struct {
	waiters *waitQueue

	mu       sync.Mutex // guards what follows
	into     []byte
	err      error
	finished bool
}

func (r *swapRead) done(p []byte, err error) {
	r.mu.Lock()
	copy(r.into, p)
	r.err, r.finished = err, true
	r.mu.Unlock()
	r.waiters.wake()
}

// pending returns ErrPaging until the read has completed.
func (r *swapRead) pending() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.finished {
		return nil
	}
	return ErrPaging
}

func (r *swapRead) abandon() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.into = nil
}
