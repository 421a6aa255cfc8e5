package memory

import "errors"

// Discard frees the frames of [g, g+n), whose content the guest does not need: it reads as zeros from
// now on. It returns when no CPU can reach them. Pinned frames stay, and are reported as ErrPinned after
// the rest is done. The caller holds no lock that an exit needs.
func (s *Space) Discard(g GPA, n uint64) error {
	d := s.NewDiscarder()
	defer d.Finish()
	return d.Add(g, n)
}

// Clear makes a range read as zeros. Unlike Discard it zeroes a part of a large frame in place, so that the frame stays
// large, and small pages can still be collapsed.
func (s *Space) Clear(g GPA, n uint64) error {
	d := Discarder{space: s, keepLarge: true}
	defer d.Finish()
	return d.Add(g, n)
}

// Reuse notes that the guest has taken the discarded page at g back, so that it no longer keeps its chunk
// from being collapsed. Any other address is ignored.
func (s *Space) Reuse(g GPA) {
	sl := s.slots.find(g)
	if sl == nil {
		return
	}
	c := sl.chunk(g)
	c.mu.Lock()
	defer c.mu.Unlock()
	if cell := c.cellOf(g); cell.load().state() == Zero {
		cell.store(record(Absent))
		s.noteSmall(sl, g)
	}
}

// Discarder discards many ranges with shared TLB flushes.
type Discarder struct {
	space     *Space
	keepLarge bool
	freed     []frame // out of use, and perhaps still reachable
}

// NewDiscarder makes one. Finish must follow the last Add.
func (s *Space) NewDiscarder() Discarder { return Discarder{space: s} }

// discardBatch is the number of frames that share one flush.
const discardBatch = 1024

// Add discards a range. A CPU may still reach its frames until Finish.
func (d *Discarder) Add(g GPA, n uint64) error {
	s := d.space
	if (uint64(g)|n)&pageMask != 0 {
		return rangeError("discard", g, n, ErrAlignment)
	}
	if err := s.slots.contains(g, n, true); err != nil {
		return rangeError("discard", g, n, err)
	}
	var pinned bool
	for at, end := g, g+GPA(n); at < end; {
		sl := s.slots.find(at)
		next := min(end, sl.end(), at&^largeMask+GPA(Page2M))
		err := d.chunk(sl, at, next)
		if err != nil && !errors.Is(err, ErrPinned) {
			return rangeError("discard", at, uint64(next-at), err)
		}
		pinned = pinned || err != nil
		at = next
	}
	if pinned {
		return rangeError("discard", g, n, ErrPinned)
	}
	return nil
}

// Finish flushes, and frees the frames. No lock is held.
func (d *Discarder) Finish() {
	if len(d.freed) == 0 && !d.space.pager.records.hasRetired() {
		return
	}
	d.space.frames.quiesce()
	for _, f := range d.freed {
		d.space.frames.give(f.hpa, f.size)
	}
	d.freed = d.freed[:0]
	d.space.Wake() // for those who wait for a frame
}

// slot takes every frame of a slot.
func (d *Discarder) slot(sl *slot) error {
	for g := sl.GPA; g < sl.end(); {
		next := min(sl.end(), g&^largeMask+GPA(Page2M))
		if err := d.chunk(sl, g, next); err != nil {
			return err
		}
		g = next
	}
	return nil
}

// chunk takes the frames of [g, end), which is within one chunk.
func (d *Discarder) chunk(sl *slot, g, end GPA) error {
	if len(d.freed) >= discardBatch {
		d.Finish()
	}
	c := sl.chunk(g)
	c.mu.Lock()
	touched := c.touched()
	var err error
	if touched {
		err = d.locked(sl, c, g, end)
	}
	c.mu.Unlock()
	if touched {
		d.space.logs.mark(g, uint64(end-g))
	}
	return err
}

// locked discards [g, end) within a chunk that has something to free. The caller holds c's lock.
func (d *Discarder) locked(sl *slot, c *chunk, g, end GPA) error {
	s := d.space
	whole := c.whole.load()
	switch {
	case whole.pins() > 0:
		return ErrPinned
	case whole.present() && end-g < GPA(Page2M):
		if d.keepLarge || !s.pager.breakWhole(c, whole.frame()) {
			h := whole.frame() + HPA(g&largeMask)
			clear(s.frames.bytes(h, uint64(end-g)))
			return nil
		}
	case whole.present():
		if err := sl.table.Unmap(g, uint64(Page2M)); err != nil {
			return err
		}
		c.whole.store(record(Zero))
		d.freed = append(d.freed, frame{g, whole.frame(), Page2M})
		return nil
	}
	return d.pages(sl, c, g, end)
}

// pages takes single pages, wherever they are.
func (d *Discarder) pages(sl *slot, c *chunk, g, end GPA) error {
	cells, base := c.pages.Load(), g&^largeMask
	var pages PageSet
	var pinned error
	for ; g < end; g += GPA(Page4K) {
		if cells[pageIndex(g)].load().pins() > 0 {
			pinned = ErrPinned
		} else {
			pages.add(pageIndex(g))
		}
	}
	err := pages.runs(base, func(g GPA, n uint64) error {
		if err := sl.table.Unmap(g, n); err != nil {
			return err
		}
		for end := g + GPA(n); g < end; g += GPA(Page4K) {
			d.page(c, g)
		}
		return nil
	})
	d.space.pager.tidy(c, base)
	if err != nil {
		return err
	}
	return pinned
}

// page takes one page that is neither mapped nor pinned.
func (d *Discarder) page(c *chunk, g GPA) {
	s, i := d.space, pageIndex(g)
	switch r := c.pages.Load()[i].load(); r.state() {
	case Loading:
		defer s.waiters.loaded(g)
		fallthrough
	case Present, Evicting:
		d.freed = append(d.freed, frame{g, r.frame(), Page4K})
	case Compressed:
		s.pager.backing.Store.Free(r.handle())
	case Remote:
		defer s.Wake()
	}
	to := Zero
	if d.keepLarge {
		to = Absent
	}
	s.pager.set(c, i, record(to))
	if c.paging != nil {
		c.paging.ages.expirePage(i)
	}
}
