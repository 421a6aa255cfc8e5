package memory

import "sync/atomic"

var _ AccessTracker = (*Table)(nil)

// TracksAccess implements AccessTracker.
func (t *Table) TracksAccess() bool { return t.format.Accessed != 0 }

// Accessed implements AccessTracker. Dirty bits stay, since a WriteLogger relies on them.
func (t *Table) Accessed(g GPA, reset bool) PageSet {
	pages := t.accessed(g, reset)
	if s := t.shadow.Load(); s != nil {
		for i, word := range s.accessed(g, reset) {
			pages[i] |= word
		}
	}
	return pages
}

func (t *Table) accessed(g GPA, reset bool) (pages PageSet) {
	t.walkers.RLock()
	defer t.walkers.RUnlock()
	n := t.at(t.root)
	for l := levels; l > 1; l-- {
		slot := &n[index(g, l)]
		switch e := slot.Load(); {
		case e == 0 || e == entryFrozen:
			return pages
		case t.format.isPage(e, l):
			if e&t.format.Accessed != 0 {
				pages = allPages
				if reset {
					t.resetAccessed(slot)
					t.generation.Add(1)
				}
			}
			return pages
		default:
			n = t.at(t.format.tableAt(e))
		}
	}
	accessed := t.format.Accessed
	for i := range n {
		if n[i].Load()&accessed != 0 {
			pages.add(uint64(i))
			if reset {
				t.resetAccessed(&n[i])
			}
		}
	}
	if reset && !pages.empty() {
		t.generation.Add(1)
	}
	return pages
}

func (t *Table) resetAccessed(slot *atomic.Uint64) { slot.And(^t.format.Accessed) }

// Split implements AccessTracker.
func (t *Table) Split(g GPA) error {
	t.change.Lock()
	defer t.change.Unlock()
	t.walkers.RLock()
	defer t.walkers.RUnlock()
	slot := &t.at(t.root)[index(g, levels)]
	for l := levels; l > 1; l-- {
		e := slot.Load()
		if e == 0 {
			return nil
		}
		if t.format.isPage(e, l) {
			var err error
			if e, err = t.split(slot, l); err != nil {
				return err
			}
			if s := t.shadow.Load(); s != nil {
				s.split(g)
			}
			t.generation.Add(1) // a CPU that has cached the large page would set no bit in the small ones
		}
		slot = &t.at(t.format.tableAt(e))[index(g, l-1)]
	}
	return nil
}
