package memory

import (
	"errors"
	"fmt"
	"sync/atomic"
)

// PostCopy is the destination's side of a post-copy migration into a Space.
type PostCopy struct {
	space  *Space
	source remoteSource
}

// remoteSource asks the migration's source for pages.
type remoteSource struct{ ask atomic.Pointer[func(GPA)] }

// SetSource names the source of a post-copy migration: request is called once for each Remote page
// that is accessed, and must not block. Nil says that the source is gone, and with it all pages that
// are still Remote.
func (pc *PostCopy) SetSource(request func(GPA)) {
	s := pc.space
	if request == nil {
		pc.source.ask.Store(nil)
	} else {
		pc.source.ask.Store(&request)
	}
	s.Wake()
}

// MarkRemote drops the content of [g, g+n): the source has a newer one, which Supply will bring.
// No vCPU or device runs yet.
func (pc *PostCopy) MarkRemote(ranges ...Range) error {
	s := pc.space
	s.reclaimer.Hold(true) // a collapse would fill the pages with zeros
	defer s.reclaimer.Hold(false)
	d := s.NewDiscarder()
	for _, r := range ranges {
		if !pc.MayBeRemote(r.GPA) {
			d.Finish()
			return rangeError("mark as remote", r.GPA, r.Size, ErrNotRAM)
		}
		if err := errors.Join(s.hotplug.plugOwned(r.GPA, r.Size), d.Add(r.GPA, r.Size)); err != nil {
			d.Finish()
			return err
		}
	}
	d.Finish()
	for _, r := range ranges {
		for g := r.GPA; g < r.GPA+GPA(r.Size); g += GPA(Page4K) {
			if err := s.waiters.insist(func() error { return pc.markRemote(g) }, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

func (pc *PostCopy) markRemote(g GPA) error {
	s := pc.space
	sl := s.slots.find(g)
	c := sl.chunk(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.closed.Load() {
		return ErrClosed
	}
	if r := c.cellOf(g).load(); r.holds() && r.state() != Remote {
		return rangeError("mark as remote", g, uint64(Page4K), ErrPageSize) // in a large frame that cannot be split
	}
	if err := s.pager.ensurePaging(sl, c); err != nil {
		return err
	}
	s.pager.set(c, pageIndex(g), record(Remote))
	return nil
}

// MayBeRemote reports whether g is in RAM that only the VM's own threads access, and so may wait for:
// not in ROM or in a Movable.
func (pc *PostCopy) MayBeRemote(g GPA) bool {
	sl := pc.space.slots.find(g)
	return sl != nil && sl.plainRAM()
}

// IsRemote reports whether the page at g is Remote. It takes no lock.
func (pc *PostCopy) IsRemote(g GPA) bool {
	sl := pc.space.slots.find(g)
	if sl == nil {
		return false
	}
	defer pc.space.Leave(pc.space.Enter())
	cells := sl.chunk(g).pages.Load()
	return cells != nil && cells[pageIndex(g)].load().state() == Remote
}

// request asks the source for a Remote page. c is locked.
func (r *remoteSource) request(c *chunk, g GPA) error {
	ask, cell := r.ask.Load(), c.cellOf(g)
	if ask == nil {
		return fmt.Errorf("%w: the source of its post-copy migration is gone", lostAt(g))
	}
	if cell.load()&recordRequested == 0 {
		cell.store(cell.load() | recordRequested)
		(*ask)(g &^ pageMask)
	}
	return ErrPaging
}

// Supply brings whole pages from the source. A page that is no longer Remote is ignored: the guest
// may have written to it since. It may wait for frames.
func (pc *PostCopy) Supply(g GPA, p []byte) error {
	s := pc.space
	if (uint64(g)|uint64(len(p)))&pageMask != 0 {
		return rangeError("supply", g, uint64(len(p)), ErrAlignment)
	}
	if err := s.slots.contains(g, uint64(len(p)), true); err != nil {
		return rangeError("supply", g, uint64(len(p)), err)
	}
	defer s.Wake()
	for ; len(p) > 0; g, p = g+GPA(Page4K), p[Page4K:] {
		if err := s.waiters.insist(func() error { return pc.supply(g, p[:Page4K]) }, nil); err != nil {
			return rangeError("supply", g, uint64(len(p)), err)
		}
	}
	return nil
}

func (pc *PostCopy) supply(g GPA, page []byte) error {
	s := pc.space
	c := s.slots.find(g).chunk(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.cellOf(g).load()
	switch {
	case s.closed.Load():
		return ErrClosed
	case r.state() != Remote:
		return nil
	case isZero(page):
		s.pager.set(c, pageIndex(g), record(Absent)) // the guest has not discarded it
		return nil
	}
	h, err := s.frames.take(Page4K)
	if err != nil {
		return err
	}
	copy(s.frames.bytes(h, uint64(Page4K)), page)
	if r&recordRequested != 0 {
		s.pager.arrive(c, pageIndex(g), h)
	} else {
		s.pager.set(c, pageIndex(g), presentRecord(h))
		s.pager.oldArrived.Store(true)
	}
	return nil
}
