package memory

const (
	// A chunk is collapsed only if at most maxReleased of its pages were discarded or evicted. Collapsing more would
	// undo the work of the balloon or of an eviction.
	maxReleased = entryCount / 8
	// stepChunks is how many chunks a step examines at most.
	stepChunks = 64
	// passLoads limits the chunks that a pass loads from swap, since the faults of all VMs queue behind those loads.
	passLoads = 32
)

// CollapseWanted receives a value when a CollapsePass may find new work.
func (rc *Reclaimer) CollapseWanted() <-chan struct{} { return rc.collapseWanted }

// WantCollapse signals CollapseWanted. It never blocks.
func (rc *Reclaimer) WantCollapse() {
	select {
	case rc.collapseWanted <- struct{}{}:
	default:
	}
}

// noteSmall is called when the chunk of g may have become collapsible. In a dynamic Space the next Scan decides.
func (s *Space) noteSmall(sl *slot, g GPA) {
	if s.pager.backing == nil && s.large && sl.plainRAM() && sl.holds2M(g) {
		s.reclaimer.WantCollapse()
	}
}

// CollapsePass scans a Space once, and copies chunks from small frames into frames of 2 MiB. In a dynamic Space it
// collapses only warm chunks, and none while the node is short of memory.
type CollapsePass struct {
	Collapsed int // chunks
	// Deferred says that a later pass may do more: a chunk was pinned, logged or in swap, or no large
	// frame was free.
	Deferred bool

	rc    *Reclaimer
	sweep sweep
	loads int
}

// NewCollapsePass begins a pass. It may be dropped after any step.
func (rc *Reclaimer) NewCollapsePass() *CollapsePass {
	return &CollapsePass{rc: rc, sweep: rc.space.sweepFrom(0)}
}

// Step collapses at most one chunk, and reports whether the pass continues. The caller holds no lock
// that an exit needs.
func (cp *CollapsePass) Step() bool {
	rc, s := cp.rc, cp.rc.space
	rc.mu.Lock()
	defer rc.mu.Unlock()
	if rc.held || rc.pressure {
		cp.Deferred = rc.held
		return false
	}
	for range stepChunks {
		sl, c, base := cp.sweep.next()
		if c == nil {
			return false
		}
		h, loads, err := cp.begin(sl, c, base)
		switch {
		case err != nil:
			cp.Deferred = true
			return false
		case len(loads) > 0:
			for _, l := range loads {
				l.start()
			}
			return true
		case h != 0:
			s.frames.quiesce()
			s.pager.gap(gapUnmapped)
			rc.endCollapse(c, base, h)
			cp.Collapsed++
			return true
		}
	}
	return true
}

// collapsible reports whether a locked chunk should have a large frame, and whether a page of it is pinned.
func (rc *Reclaimer) collapsible(sl *slot, c *chunk, base GPA) (ok, pinned bool) {
	cells := c.pages.Load()
	if cells == nil || !rc.space.large || !sl.holds2M(base) {
		return false, false
	}
	if p := c.paging; rc.space.pager.backing != nil && (p.large || p.probe > 0 || !rc.wantsLarge(sl, p, base) || contiguous(c)) {
		return false, false
	}
	released := 0
	for i := range cells {
		switch r := cells[i].load(); r.state() {
		case Absent:
		case Present:
			pinned = pinned || r.pins() > 0
		case Remote, Lost:
			return false, false
		default:
			released++
			if released > maxReleased {
				return false, false
			}
		}
	}
	return true, pinned
}

// begin takes a large frame for a chunk that should have one, and unmaps its pages. Pages in swap are
// loaded first, and a later pass collapses the chunk.
func (cp *CollapsePass) begin(sl *slot, c *chunk, base GPA) (h HPA, loads []*load, err error) {
	s := cp.rc.space
	c.mu.Lock()
	defer c.mu.Unlock()
	switch ok, pinned := cp.rc.collapsible(sl, c, base); {
	case !ok:
		return 0, nil, nil
	case pinned || s.logs.logged(base, uint64(Page2M)):
		cp.Deferred = true
		return 0, nil, nil
	}
	if err := s.pager.ensurePaging(sl, c); err != nil {
		return 0, nil, err
	}
	cells, p := c.pages.Load(), c.paging
	if p.swapped > 0 {
		cp.Deferred = true
		return 0, cp.swapIn(c, base), nil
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

// swapIn returns the loads for a locked chunk's pages in swap.
func (cp *CollapsePass) swapIn(c *chunk, base GPA) (loads []*load) {
	cp.loads++
	if cp.loads > passLoads {
		return nil
	}
	cells := c.pages.Load()
	for i := range cells {
		if cells[i].load().state() != Swapped {
			continue
		}
		if l, _ := cp.rc.space.pager.pageIn(c, pageAt(base, uint64(i))); l != nil {
			l.unasked, loads = true, append(loads, l)
		}
	}
	return loads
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
