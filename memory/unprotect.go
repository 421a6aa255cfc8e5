package memory

// unprotectTurn is the number of chunks in one turn of an Unprotector: 512 MiB.
const unprotectTurn = 256

// Unprotector removes the write protection that a dirty log has left, in bounded turns.
//
// The guest, its devices and other logs may run meanwhile: each chunk is changed under
// its lock, and only where no log runs at that moment. It may be dropped at any point,
// since a write to a page that is still protected faults and gets its right then. Such
// memory stays mapped in small pages until another log has ended.
type Unprotector struct {
	space *Space
	left  []Range // each inside one slot
}

// Turn does the next part and reports whether more is left. The stage-2 table is not closed
// yet, and the caller holds no lock that an exit needs.
func (u *Unprotector) Turn() bool {
	for n := 0; n < unprotectTurn && len(u.left) > 0; n++ {
		r := &u.left[0]
		size := min(r.Size, uint64(Page2M)-uint64(r.GPA&largeMask))
		u.space.logs.unprotect(u.space.slots.find(r.GPA), r.GPA, r.GPA+GPA(size))
		r.GPA, r.Size = r.GPA+GPA(size), r.Size-size
		if r.Size == 0 {
			u.left = u.left[1:]
		}
	}
	u.space.stage2.Flush()
	return len(u.left) > 0
}

func (u *Unprotector) finish() {
	for u.Turn() {
	}
}

// unprotect ends the protection of [g, end), which is within one chunk. A frame of 2 MiB is unmapped, so
// that its next use maps it in one piece again.
func (dl *dirtyLogs) unprotect(sl *slot, g, end GPA) {
	c, first := sl.chunk(g), g&^largeMask
	c.mu.Lock()
	defer c.mu.Unlock()
	switch whole := c.mapsLarge(); {
	case !c.touched():
	case whole && !dl.logged(first, uint64(Page2M)):
		_ = sl.table.Unmap(first, uint64(Page2M)) // splits nothing, so it cannot fail
	case !dl.logged(g, uint64(end-g)):
		_ = sl.table.Protect(g, uint64(end-g), sl.prot()) // if no frame is free, the next write does it
	}
}
