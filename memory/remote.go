package memory

import (
	"errors"
	"fmt"
)

// SetRemote names the source of a post-copy migration: request is called once for each Remote page
// that is accessed, and must not block. Nil says that the source is gone, and with it all pages that
// are still Remote.
func (s *Space) SetRemote(request func(GPA)) {
	if request == nil {
		s.remote.Store(nil)
	} else {
		s.remote.Store(&request)
	}
	s.Wake()
}

// MarkRemote drops the content of [g, g+n): the source has a newer one, which Supply will bring.
// No vCPU or device runs yet.
func (s *Space) MarkRemote(ranges ...Range) error {
	s.HoldReclaim(true) // a collapse would fill the pages with zeros
	defer s.HoldReclaim(false)
	d := s.NewDiscarder()
	for _, r := range ranges {
		if !s.MayBeRemote(r.GPA) {
			d.Finish()
			return rangeError("mark as remote", r.GPA, r.Size, ErrNotRAM)
		}
		if err := errors.Join(s.plugOwned(r.GPA, r.Size), d.Add(r.GPA, r.Size)); err != nil {
			d.Finish()
			return err
		}
	}
	d.Finish()
	for _, r := range ranges {
		for g := r.GPA; g < r.GPA+GPA(r.Size); g += GPA(Page4K) {
			if err := s.markRemote(g); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *Space) markRemote(g GPA) error {
	c := s.find(g).chunk(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	if r := c.cellOf(g).load(); r.holds() && r.state() != Remote {
		return rangeError("mark as remote", g, uint64(Page4K), ErrPageSize) // in a large frame that cannot be split
	}
	s.pagingOf(c)
	s.set(c, pageIndex(g), record(Remote))
	return nil
}

// MayBeRemote tells whether g is in RAM that only the VM's own threads access, and so may wait for:
// not in ROM or in a Movable.
func (s *Space) MayBeRemote(g GPA) bool {
	sl := s.find(g)
	return sl != nil && !sl.ReadOnly && !sl.movable()
}

// IsRemote tells whether the page at g is Remote. It takes no lock.
func (s *Space) IsRemote(g GPA) bool {
	sl := s.find(g)
	if sl == nil {
		return false
	}
	cells := sl.chunk(g).pages.Load()
	return cells != nil && cells[pageIndex(g)].load().state() == Remote
}

// request asks the source for a Remote page. c is locked.
func (s *Space) request(c *chunk, g GPA) error {
	ask, cell := s.remote.Load(), c.cellOf(g)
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
func (s *Space) Supply(g GPA, p []byte) error {
	if (uint64(g)|uint64(len(p)))&pageMask != 0 {
		return rangeError("supply", g, uint64(len(p)), ErrAlignment)
	}
	if err := s.contains(g, uint64(len(p)), true); err != nil {
		return rangeError("supply", g, uint64(len(p)), err)
	}
	defer s.Wake()
	for ; len(p) > 0; g, p = g+GPA(Page4K), p[Page4K:] {
		if err := s.insist(func() error { return s.supply(g, p[:Page4K]) }, nil); err != nil {
			return rangeError("supply", g, uint64(len(p)), err)
		}
	}
	return nil
}

func (s *Space) supply(g GPA, page []byte) error {
	c := s.find(g).chunk(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	r := c.cellOf(g).load()
	switch {
	case s.closed.Load():
		return ErrClosed
	case r.state() != Remote:
		return nil
	case isZero(page):
		s.set(c, pageIndex(g), record(Zero))
		return nil
	}
	h, err := s.take(Page4K)
	if err != nil {
		return err
	}
	copy(s.bytes(h, uint64(Page4K)), page)
	if r&recordRequested != 0 {
		s.arrive(c, pageIndex(g), h)
	} else {
		s.set(c, pageIndex(g), presentRecord(h))
	}
	return nil
}
