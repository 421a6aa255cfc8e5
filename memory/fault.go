package memory

import "errors"

// Fault makes the page at g present for access, as a stage-2 fault asks. The
// error is ErrNotRAM, ErrReadOnly for a write to ROM, ErrLost, or ErrNoFrames: then
// the caller waits and tries again, and nothing is lost. Fault itself never waits. The same page may be
// faulted by several vCPUs at once. A Movable is present in its aperture only.
func (s *Space) Fault(g GPA, access Prot) error {
	sl, g := s.visibleSlot(g)
	return s.fault(sl, g, access)
}

// visibleSlot returns the slot that the guest sees at g, or nil, and the slot's own address of that byte.
func (s *Space) visibleSlot(g GPA) (*slot, GPA) {
	sl := s.slots.find(g)
	switch {
	case sl == nil:
		return s.slots.aperture(g)
	case sl.movable():
		return nil, g
	}
	return sl, g
}

// fault serves a stage-2 fault in a slot, which may be nil. g is one of the slot's own addresses.
func (s *Space) fault(sl *slot, g GPA, access Prot) error {
	if sl == nil {
		return ErrNotRAM
	}
	if access&^sl.prot() != 0 {
		return ErrReadOnly
	}
	c := sl.chunk(g)
	c.mu.Lock()
	f, l, err := s.populate(sl, c, g)
	if err == nil {
		err = s.enterFrame(sl, f, g, access)
	} else if l != nil {
		l.space, l.slot, l.access = s, sl, access
	}
	c.mu.Unlock()
	if l != nil {
		l.start()
	} else if err != nil && err != ErrPaging && errors.Is(err, ErrLost) {
		s.pager.loss.report(err)
	}
	return err
}

// populate finds or makes the frame behind g, as it is to be mapped. c is locked. The load has the same meaning as the
// one that pageIn returns.
func (s *Space) populate(sl *slot, c *chunk, g GPA) (frame, *load, error) {
	if s.closed.Load() {
		return frame{}, nil, ErrClosed
	}
	f, ok := c.frameOf(g)
	if !ok {
		if l, err := s.allocate(sl, c, g); err != nil {
			return frame{}, l, err
		}
		f, _ = c.frameOf(g)
	}
	switch p := c.paging; {
	case p == nil:
	case p.large:
		p.touchAll(allPages)
		f = frame{g &^ largeMask, f.hpa &^ largeMask, Page2M}
	default:
		p.touch(pageIndex(g))
	}
	return f, nil, nil
}

// allocate makes the page at g Present. c is locked.
func (s *Space) allocate(sl *slot, c *chunk, g GPA) (*load, error) {
	if c.unplugged() {
		return nil, ErrNotRAM
	}
	pageable, large := s.pager.pageable(sl), s.large && c.pages.Load() == nil && sl.holds2M(g)
	if pageable {
		if err := s.pager.ensurePaging(sl, c); err != nil {
			return nil, err
		}
	}
	if large {
		switch h, err := s.frames.take(Page2M); {
		case errors.Is(err, ErrNoFrames):
		case err != nil:
			return nil, err
		case !pageable:
			c.whole.store(presentRecord(h))
			return nil, nil
		case s.frames.source.Split(h):
			s.pager.install(c, h)
			return nil, nil
		default:
			s.frames.give(h, Page2M)
		}
	}
	defer s.noteSmall(sl, g)
	if c.paging != nil {
		l, err := s.pager.pageIn(c, g)
		if l != nil {
			s.pager.readAhead(c, l)
		}
		return l, err
	}
	h, err := s.frames.take(Page4K)
	if err == nil {
		s.pager.pagesOf(c)[pageIndex(g)].store(presentRecord(h))
	}
	return nil, err
}

// enterFrame maps g to f in the stage-2 table. Where a dirty log runs, pages are entered without the
// right to write, and get it one by one when they are written. The chunk is locked.
func (s *Space) enterFrame(sl *slot, f frame, g GPA, access Prot) error {
	m, ok := sl.table.Lookup(g)
	if !ok {
		m = Mapping{GPA: f.gpa, HPA: f.hpa, Size: f.size, Prot: sl.prot()}
		if s.logs.logged(f.gpa, uint64(f.size)) {
			m.Prot &^= Write
		}
		if err := sl.table.Map(m.GPA, m.HPA, m.Size, m.Prot, WriteBack); err != nil {
			return err
		}
		if access&Exec != 0 { // which the table may not have given
			m, _ = sl.table.Lookup(g)
		}
	}
	if access&^m.Prot == 0 {
		return nil
	}
	page := g &^ pageMask
	if !s.logs.logged(m.GPA, uint64(m.Size)) {
		// Only pages of 4 KiB may have it. This splits the large one, whose other parts then
		// get the right too and cost no exit.
		if access&^m.Prot&Exec != 0 {
			if err := sl.table.Protect(page, uint64(Page4K), sl.prot()); err != nil {
				return err
			}
		}
		return sl.table.Protect(m.GPA, uint64(m.Size), sl.prot())
	}
	s.logs.mark(page, uint64(Page4K))
	return sl.table.Protect(page, uint64(Page4K), sl.prot())
}

// Populate makes all of [g, g+n) present, for a VM that is allocated whole.
func (s *Space) Populate(g GPA, n uint64) error {
	if err := s.slots.contains(g, n, false); err != nil {
		return rangeError("populate", g, n, err)
	}
	for n > 0 {
		if err := s.demand(g); err != nil {
			return rangeError("populate", g, n, err)
		}
		step := min(n, uint64(Page4K)-uint64(g)&pageMask)
		if s.slots.find(g).chunk(g).whole.load().present() {
			step = min(n, uint64(Page2M)-uint64(g&largeMask))
		}
		g, n = g+GPA(step), n-step
	}
	return nil
}
