package memory

// One hot page makes a large mapping look hot. So under pressure each scan maps one in probeShare of
// them in small pages, for probeScans scans.
const (
	probeShare = 16
	probeScans = uint8(WarmAge) + 1
	// warmPages of a chunk justify a large mapping.
	warmPages = entryCount / 4
)

// Scan ages the pages of a dynamic Space, and measures its working set. pressure says that the node
// is short of memory. It costs one TLB flush. The caller holds no lock that an exit needs.
func (rc *Reclaimer) Scan(pressure bool) {
	s := rc.space
	rc.mu.Lock()
	defer rc.mu.Unlock()
	if rc.held {
		return
	}
	rc.scans++
	rc.pressure = pressure
	rc.raiseOldest(1)
	var active, large int
	scan := func(sl *slot, c *chunk, base GPA) {
		c.mu.Lock()
		defer c.mu.Unlock()
		p := c.paging
		if p == nil {
			return
		}
		rc.age(sl, p, base)
		if p.probe > 0 {
			p.probe--
		}
		switch {
		case p.large && pressure && (uint64(base)>>largeShift+rc.scans)%probeShare == 0:
			if rc.tracker == nil || rc.tracker.Split(base) == nil {
				p.large, p.probe = false, probeScans
			}
		case p.large || p.probe > 0 || !rc.wantsLarge(sl, p, base):
		case contiguous(c):
			p.large = sl.table.Unmap(base, uint64(Page2M)) == nil // the next fault maps it in one piece
		case !pressure:
			rc.WantCollapse()
		}
		n := p.ages.below(ColdAge)
		active += n
		if p.large {
			large += n
		}
	}
	w := s.sweepFrom(0)
	for sl, c, base := w.next(); c != nil; sl, c, base = w.next() {
		scan(sl, c, base)
	}
	if s.pager.records.hasRetired() {
		s.frames.quiesce()
	} else {
		s.stage2.Flush()
	}
	s.pager.counters.active.Store(int64(active))
	s.pager.counters.large.Store(int64(large))
}

// age advances the ages of a locked chunk. Without accessed bits it unmaps the chunk, and faults
// tell what is accessed.
func (rc *Reclaimer) age(sl *slot, p *paging, base GPA) {
	p.ages.advance()
	switch {
	case p.resident.empty():
	case rc.tracker != nil:
		p.touchAll(rc.tracker.Accessed(base, true).and(p.resident))
	default:
		start := max(base, sl.GPA)
		_ = sl.table.Unmap(start, uint64(min(base+GPA(Page2M), sl.end())-start)) // splits nothing, so it cannot fail
	}
}

// wantsLarge reports whether a locked chunk is used enough for a large mapping.
func (rc *Reclaimer) wantsLarge(sl *slot, p *paging, base GPA) bool {
	return rc.space.large && !p.busy && sl.holds2M(base) && p.ages.below(WarmAge) >= warmPages
}

// contiguous reports whether the pages of a locked chunk are the frames of one aligned 2 MiB.
func contiguous(c *chunk) bool {
	cells := c.pages.Load()
	first := cells[0].load().frame()
	if c.paging.resident != allPages || first&largeMask != 0 {
		return false
	}
	for i := range cells {
		if cells[i].load().frame() != first+HPA(i)<<pageShift {
			return false
		}
	}
	return true
}
