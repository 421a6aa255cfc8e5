package memory

// sweep visits each chunk of plain RAM with page records once. It is not safe for concurrent use.
type sweep struct {
	slots []*slot // all
	start GPA
	// pass counts the slots, twice: from start on, and then up to it.
	pass   int
	slot   *slot
	i, end uint64
}

func (s *Space) sweepFrom(start GPA) sweep {
	return sweep{slots: s.slots.all(), start: start}
}

// next returns a nil chunk at the end.
func (w *sweep) next() (sl *slot, c *chunk, base GPA) {
	for {
		for w.i < w.end {
			c, base = &w.slot.chunks[w.i], GPA(w.slot.first+w.i)<<largeShift
			w.i++
			if c.pages.Load() != nil {
				return w.slot, c, base
			}
		}
		if w.pass == 2*len(w.slots) {
			return nil, nil, 0
		}
		if sl = w.slots[w.pass%len(w.slots)]; sl.plainRAM() {
			n := uint64(len(sl.chunks))
			w.slot, w.i, w.end = sl, min(max(uint64(w.start)>>largeShift, sl.first)-sl.first, n), n
			if w.pass >= len(w.slots) {
				w.i, w.end = 0, w.i
			}
		}
		w.pass++
	}
}
