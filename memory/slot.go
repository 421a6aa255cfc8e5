package memory

import (
	"cmp"
	"fmt"
	"slices"
)

// slot is a Slot with its records.
type slot struct {
	Slot
	first  uint64 // number of the chunk that holds the slot's start
	chunks []chunk
	table  slotTable
}

// slotTable is the stage-2 table as a slot changes it, by the slot's own addresses.
type slotTable interface {
	Map(g GPA, h HPA, s PageSize, p Prot, t Type) error
	Unmap(g GPA, n uint64) error
	Protect(g GPA, n uint64, p Prot) error
	Lookup(g GPA) (Mapping, bool)
}

// prot is what the guest may do in the slot.
func (s *slot) prot() Prot {
	if s.ReadOnly {
		return Read | Exec
	}
	return RWX
}

// movable tells whether the slot is the home of a Movable.
func (s *slot) movable() bool {
	_, ok := s.table.(apertureTable)
	return ok
}

// end is the address after the slot.
func (s *slot) end() GPA { return s.GPA + GPA(s.Size) }

// chunk is the one that holds g, which is in the slot.
func (s *slot) chunk(g GPA) *chunk { return &s.chunks[uint64(g)>>largeShift-s.first] }

// holds2M tells whether the 2 MiB around g are all the slot's.
func (s *slot) holds2M(g GPA) bool {
	start := g &^ largeMask
	return start >= s.GPA && s.end()-start >= GPA(Page2M)
}

// newSlot checks a slot and makes its records.
func newSlot(s Slot, table slotTable) (*slot, error) {
	end := uint64(s.GPA) + s.Size
	switch {
	case s.Size == 0 || (uint64(s.GPA)|s.Size)&pageMask != 0:
		return nil, fmt.Errorf("slot %q: %#x bytes at GPA %#x: give whole pages of 4 KiB: %w",
			s.Name, s.Size, uint64(s.GPA), ErrAlignment)
	case s.Hotplug && (uint64(s.GPA)|s.Size)&largeMask != 0:
		return nil, fmt.Errorf("slot %q: %#x bytes at GPA %#x: give whole chunks of 2 MiB: %w",
			s.Name, s.Size, uint64(s.GPA), ErrAlignment)
	case end < s.Size || end > maxGPA:
		return nil, fmt.Errorf("slot %q: %#x bytes at GPA %#x: %w", s.Name, s.Size, uint64(s.GPA), ErrOutOfRange)
	}
	first := uint64(s.GPA) >> largeShift
	chunks := make([]chunk, (end-1)>>largeShift-first+1)
	for i := 0; s.Hotplug && i < len(chunks); i++ {
		chunks[i].whole.store(record(Unplugged))
	}
	return &slot{s, first, chunks, table}, nil
}

// list gives the slots in ascending order. The list is replaced, never changed.
func (s *Space) list() []*slot { return *s.slots.Load() }

// AddSlot adds RAM or ROM while the memory is in use. It is ErrStarted while a dirty log runs,
// which would miss the slot.
func (s *Space) AddSlot(added Slot) error {
	sl, err := newSlot(added, s.stage2)
	if err != nil {
		return err
	}
	return s.insert(sl)
}

func (s *Space) insert(sl *slot) error {
	s.logsMu.Lock()
	defer s.logsMu.Unlock()
	if s.logs.Load() != nil {
		return fmt.Errorf("add slot %q: %w", sl.Name, ErrStarted)
	}
	if err := s.vacant(sl, sl.GPA); err != nil {
		return err
	}
	list := append(slices.Clone(s.list()), sl)
	slices.SortFunc(list, func(a, b *slot) int { return cmp.Compare(a.GPA, b.GPA) })
	s.slots.Store(&list)
	return nil
}

// vacant checks that sl overlaps no slot and no other slot's aperture when it begins at g.
// logsMu is held.
func (s *Space) vacant(sl *slot, g GPA) error {
	for _, other := range s.list() {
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
