package memory

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// slotList is the address map of a Space: its slots and the apertures of its Movables.
type slotList struct {
	list atomic.Pointer[[]*slot] // replaced, never changed

	mu     sync.Mutex // serializes changes of the list and of apertures, and guards frozen
	frozen int        // running dirty logs, which would miss a new slot
}

// all returns the slots in ascending order.
func (ls *slotList) all() []*slot { return *ls.list.Load() }

// find is the slot that holds g, or nil.
func (ls *slotList) find(g GPA) *slot {
	for _, sl := range ls.all() {
		if uint64(g-sl.GPA) < sl.Size {
			return sl
		}
	}
	return nil
}

// contains reports whether every byte of [g, g+n) is in a slot, and in one that
// a guest may write if write is set.
func (ls *slotList) contains(g GPA, n uint64, write bool) error {
	for {
		sl := ls.find(g)
		switch {
		case sl == nil:
			return ErrNotRAM
		case write && sl.ReadOnly:
			return ErrReadOnly
		case n <= uint64(sl.end()-g):
			return nil
		}
		n -= uint64(sl.end() - g)
		g = sl.end()
	}
}

func (ls *slotList) insert(sl *slot) error {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if ls.frozen > 0 {
		return fmt.Errorf("add slot %q: %w", sl.Name, ErrStarted)
	}
	if err := ls.vacant(sl, sl.GPA); err != nil {
		return err
	}
	list := append(slices.Clone(ls.all()), sl)
	slices.SortFunc(list, func(a, b *slot) int { return cmp.Compare(a.GPA, b.GPA) })
	ls.list.Store(&list)
	return nil
}

// vacant checks that sl overlaps no slot and no other slot's aperture when it begins at g.
// mu is held.
func (ls *slotList) vacant(sl *slot, g GPA) error {
	for _, other := range ls.all() {
		starts := []GPA{other.GPA}
		if m, ok := other.table.(apertureTable); ok && other != sl {
			starts = append(starts, GPA(m.at.Load()))
		}
		for _, start := range starts {
			if start != nowhere && g < start+GPA(other.Size) && start < g+GPA(sl.Size) {
				return fmt.Errorf("slot %q at GPA %#x overlaps slot %q: %w", sl.Name, uint64(g), other.Name, ErrOverlap)
			}
		}
	}
	return nil
}

// aperture finds the Movable that the guest sees at g, and the home of that byte; nil and g if
// there is none.
func (ls *slotList) aperture(g GPA) (*slot, GPA) {
	for _, sl := range ls.all() {
		if m, ok := sl.table.(apertureTable); ok {
			if at := GPA(m.at.Load()); at != nowhere && uint64(g-at) < sl.Size {
				return sl, g - at + sl.GPA
			}
		}
	}
	return nil, g
}

// home translates an address in an aperture, and leaves any other as it is.
func (ls *slotList) home(g GPA) GPA {
	_, g = ls.aperture(g)
	return g
}

// freeze makes insert fail until thaw.
func (ls *slotList) freeze() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.frozen++
}

func (ls *slotList) thaw() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	ls.frozen--
}
