package memory

import (
	"fmt"

	"ringo/internal/nospec"
)

// slot is a Slot with its records.
type slot struct {
	Slot
	first  uint64 // number of the chunk that holds the slot's start
	chunks []chunk
	table  slotTable
	// offHeap says that the chunks' records are in frames.
	offHeap bool
}

// slotTable is the stage-2 table as a slot changes it, by the slot's own addresses.
type slotTable interface {
	Map(g GPA, h HPA, s PageSize, p Prot, t Type) error
	Unmap(g GPA, n uint64) error
	Protect(g GPA, n uint64, p Prot) error
	Lookup(g GPA) (Mapping, bool)
}

// prot returns the guest's rights in the slot.
func (s *slot) prot() Prot {
	if s.ReadOnly {
		return Read | Exec
	}
	return RWX
}

// movable reports whether the slot is the home of a Movable.
func (s *slot) movable() bool {
	_, ok := s.table.(apertureTable)
	return ok
}

// plainRAM reports whether the slot is neither ROM nor a Movable.
func (s *slot) plainRAM() bool { return !s.ReadOnly && !s.movable() }

// end is the address after the slot.
func (s *slot) end() GPA { return s.GPA + GPA(s.Size) }

// chunk is the one that holds g, which is in the slot.
func (s *slot) chunk(g GPA) *chunk {
	return &s.chunks[nospec.Index(uint64(g)>>largeShift-s.first, uint64(len(s.chunks)))]
}

// holds2M reports whether the 2 MiB around g are all the slot's.
func (s *slot) holds2M(g GPA) bool {
	start := g &^ largeMask
	return start >= s.GPA && s.end()-start >= GPA(Page2M)
}

// newSlot checks a slot and makes its records.
func newSlot(s Slot, table slotTable, offHeap bool) (*slot, error) {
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
	var chunks []chunk
	n := (end-1)>>largeShift - first + 1
	if offHeap {
		chunks = unscannedChunks(n)
	} else {
		chunks = make([]chunk, n)
	}
	for i := 0; s.Hotplug && i < len(chunks); i++ {
		chunks[i].whole.store(record(Unplugged))
	}
	return &slot{s, first, chunks, table, offHeap}, nil
}

// AddSlot adds RAM or ROM while the memory is in use. It is ErrStarted while a dirty log runs,
// which would miss the slot.
func (s *Space) AddSlot(added Slot) error {
	sl, err := newSlot(added, s.stage2, s.pager.records.frames != nil && !added.ReadOnly)
	if err != nil {
		return err
	}
	return s.slots.insert(sl)
}
