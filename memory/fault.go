package memory

import "errors"

// Fault makes the page at g present for access, as a stage-2 fault asks. The
// error is ErrNotRAM, ErrReadOnly for a write to ROM, ErrLost, or ErrNoFrames: then
// the caller waits and tries again, and nothing is lost. Fault itself never waits. The same page may be
// faulted by several vCPUs at once. A Movable is present in its aperture only.
func (s *Space) Fault(g GPA, access Prot) error {
	sl := s.find(g)
	if sl == nil {
		sl, g = s.aperture(g)
	} else if sl.movable() {
		sl = nil
	}
	return s.fault(sl, g, access)
}

// fault is Fault in a slot, which may be nil, by the slot's own addresses.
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
	}
	c.mu.Unlock()
	if l != nil {
		l.start()
	} else if err != nil && err != ErrPaging && errors.Is(err, ErrLost) {
		s.lost(err)
	}
	return err
}

// populate finds or makes the frame behind g, as it is to be mapped. c is locked. The load is as
// that of pageIn.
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
	if s.large && c.pages.Load() == nil && sl.holds2M(g) {
		h, err := s.take(Page2M)
		if err == nil {
			s.install(sl, c, h)
			return nil, nil
		}
		if !errors.Is(err, ErrNoFrames) {
			return nil, err
		}
	}
	if s.pageable(sl) || c.paging != nil {
		s.pagingOf(c)
		l, err := s.pageIn(c, g)
		if l != nil {
			s.readAhead(c, l)
		}
		return l, err
	}
	h, err := s.take(Page4K)
	if err == nil {
		s.pagesOf(c)[pageIndex(g)].store(presentRecord(h))
	}
	return nil, err
}

// install gives an untouched chunk a frame of 2 MiB. One that can be evicted has page records at once.
func (s *Space) install(sl *slot, c *chunk, h HPA) {
	if !s.pageable(sl) || !s.breakWhole(c, h) {
		c.whole.store(presentRecord(h))
		return
	}
	p := s.pagingOf(c)
	p.large, s.freshIn(p)[0] = true, allPages
	s.counters.active.Add(entryCount)
}

// pagesOf makes the page records of c if there are none. c is locked and has
// no frame of 2 MiB; its state goes to every page.
func (s *Space) pagesOf(c *chunk) *[entryCount]cell {
	if p := c.pages.Load(); p != nil {
		return p
	}
	p := new([entryCount]cell)
	for i := range p {
		p[i].store(c.whole.load())
	}
	s.records.Add(pagesBytes)
	c.pages.Store(p)
	c.whole.store(0)
	return p
}

// take gets a frame within the quota.
func (s *Space) take(size PageSize) (HPA, error) {
	for {
		used := s.used.Load()
		if s.quota != 0 && used+uint64(size) > s.quota {
			return 0, ErrQuota
		}
		if s.used.CompareAndSwap(used, used+uint64(size)) {
			break
		}
	}
	h, err := s.alloc.Alloc(size)
	if err != nil && size == Page4K && s.backing != nil && s.waitMode() == WaitUrgently {
		h, err = s.backing.Frames.Overdraw()
	}
	if err != nil {
		s.used.Add(-uint64(size))
	}
	return h, err
}

// give frees a frame that nobody can reach.
func (s *Space) give(h HPA, size PageSize) {
	s.alloc.Free(h, size)
	s.used.Add(-uint64(size))
}

// enterFrame gives the guest access to g in f. Where a dirty log runs, pages
// are entered without the right to write, and get it one by one when they are
// written. The chunk is locked.
func (s *Space) enterFrame(sl *slot, f frame, g GPA, access Prot) error {
	m, ok := sl.table.Lookup(g)
	if !ok {
		m = Mapping{GPA: f.gpa, HPA: f.hpa, Size: f.size, Prot: sl.prot()}
		if s.logged(f.gpa, uint64(f.size)) {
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
	if !s.logged(m.GPA, uint64(m.Size)) {
		// Only pages of 4 KiB may have it. This splits the large one, whose other parts then
		// get the right too and cost no exit.
		if access&^m.Prot&Exec != 0 {
			if err := sl.table.Protect(page, uint64(Page4K), sl.prot()); err != nil {
				return err
			}
		}
		return sl.table.Protect(m.GPA, uint64(m.Size), sl.prot())
	}
	s.mark(page, uint64(Page4K))
	return sl.table.Protect(page, uint64(Page4K), sl.prot())
}

// Populate makes all of [g, g+n) present, for a VM that is allocated whole.
func (s *Space) Populate(g GPA, n uint64) error {
	if err := s.contains(g, n, false); err != nil {
		return rangeError("populate", g, n, err)
	}
	for n > 0 {
		if err := s.demand(g); err != nil {
			return rangeError("populate", g, n, err)
		}
		step := min(n, uint64(Page4K)-uint64(g)&pageMask)
		if f, ok := s.find(g).chunk(g).frameOf(g); ok {
			step = min(n, uint64(f.gpa)+uint64(f.size)-uint64(g))
		}
		g, n = g+GPA(step), n-step
	}
	return nil
}
