package memory

// collapsePages of a chunk must be resident for it to be copied into a large frame.
const collapsePages = entryCount * 7 / 8

// Collapse copies up to n chunks from small frames into frames of 2 MiB, and returns how many. In a
// dynamic Space these are warm chunks that are nearly all resident; in another, those that post-copy
// has left in small frames. The caller holds no lock that an exit needs.
func (rc *Reclaimer) Collapse(n int) (done int) {
	s := rc.space
	rc.mu.Lock()
	defer rc.mu.Unlock()
	for _, sl := range s.slots.all() {
		for i := 0; i < len(sl.chunks) && n > 0 && !rc.held; i++ {
			c, base := &sl.chunks[i], GPA(sl.first+uint64(i))<<largeShift
			if c.pages.Load() == nil {
				continue
			}
			h, loads, err := rc.beginCollapse(sl, c, base)
			for _, l := range loads {
				l.start()
			}
			if h != 0 || len(loads) > 0 {
				n--
			}
			if err != nil {
				return done // no large frame
			}
			if h != 0 {
				s.frames.quiesce()
				s.pager.gap(gapUnmapped)
				rc.endCollapse(c, base, h)
				done++
			}
		}
	}
	return done
}

// beginCollapse takes a large frame for a chunk that should have one, and unmaps its pages. Pages in
// swap are loaded first, and a later call collapses the chunk.
func (rc *Reclaimer) beginCollapse(sl *slot, c *chunk, base GPA) (h HPA, loads []*load, err error) {
	s := rc.space
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.paging
	if p == nil || p.large || p.busy || p.probe > 0 || !s.large || !sl.holds2M(base) || s.logs.logged(base, uint64(Page2M)) {
		return 0, nil, nil
	}
	if s.pager.backing != nil && (p.resident.count() < collapsePages || !rc.wantsLarge(sl, p, base) || contiguous(c)) {
		return 0, nil, nil
	}
	cells := c.pages.Load()
	for i := range cells {
		if r := cells[i].load(); r.pins() > 0 || r.state() == Remote || r.state() == Lost {
			return 0, nil, nil
		}
	}
	if p.swapped > 0 {
		for i := range cells {
			if cells[i].load().state() != Swapped {
				continue
			}
			if l, _ := s.pager.pageIn(c, pageAt(base, uint64(i))); l != nil {
				l.unasked, loads = true, append(loads, l)
			}
		}
		return 0, loads, nil
	}
	if h, err = s.frames.take(Page2M); err != nil {
		return 0, nil, err
	}
	_ = sl.table.Unmap(base, uint64(Page2M)) // splits nothing, so it cannot fail
	for i := range p.resident.all() {
		s.pager.set(c, i, frameRecord(Evicting, cells[i].load().frame()))
	}
	p.busy, p.collapsing = true, true
	return h, nil, nil
}

// endCollapse moves the chunk's pages into the zeroed frame h. Nobody can reach the old ones.
func (rc *Reclaimer) endCollapse(c *chunk, base GPA, h HPA) {
	s := rc.space
	defer s.Wake()
	c.mu.Lock()
	defer c.mu.Unlock()
	cells, p := c.pages.Load(), c.paging
	if s.pager.backing != nil {
		s.pager.backing.Frames.Split(h)
	}
	for i := range uint64(entryCount) {
		at := h + HPA(i)<<pageShift
		to, page := presentRecord(at), s.frames.bytes(at, uint64(Page4K))
		switch r := cells[i].load(); r.state() {
		case Evicting:
			copy(page, s.frames.bytes(r.frame(), uint64(Page4K)))
			s.frames.give(r.frame(), Page4K)
		case Compressed:
			if s.pager.backing.Store.Get(r.handle(), page) != nil {
				to = record(Lost)
				s.frames.give(at, Page4K)
			}
			s.pager.backing.Store.Free(r.handle())
		}
		s.pager.set(c, i, to)
	}
	p.busy, p.collapsing, p.large = false, false, p.resident == allPages
	s.pager.oldArrived.Store(true)
	s.pager.releaseExtent(p, base)
	if s.pager.backing == nil {
		c.whole.store(presentRecord(h))
		s.pager.dropPages(c)
	}
}
