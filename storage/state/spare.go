package state

import (
	"errors"

	"ringo/storage/block"
)

// ErrSpareTaken says that a text has grown into the spare area.
var ErrSpareTaken = errors.New("the settings take the room")

const maxSpare = 4 << 20

// SpareSize is the size of the spare area, a multiple of 4 KiB. That is the end of the second slot,
// which only a text of more than three quarters of Capacity needs. The text comes first: it overwrites
// the area without notice.
func (s *Store) SpareSize() uint64 { return min(slotSize(s.disk)/4, maxSpare) &^ (unit - 1) }

func (s *Store) spareStart() uint64 { return 2*slotSize(s.disk) - s.SpareSize() }

// ReadSpare reads from the spare area.
func (s *Store) ReadSpare(p []byte, offset uint64) error {
	if offset+uint64(len(p)) > s.SpareSize() {
		return block.ErrRange
	}
	return block.ReadAt(s.disk, p, s.spareStart()+offset)
}

// WriteSpare writes to the spare area, and waits for stable storage.
func (s *Store) WriteSpare(p []byte, offset uint64) error {
	if err := s.writeBehindText(1, p, offset); err != nil {
		return err
	}
	return s.flush()
}

// writeBehindText writes to the last SpareSize bytes of a slot, unless its text reaches there.
func (s *Store) writeBehindText(slot int, p []byte, offset uint64) error {
	return s.writeArea(slot, slotSize(s.disk)-s.SpareSize(), p, offset)
}

// writeArea writes at an offset within an area of SpareSize bytes, which begins at start in a slot. It fails if the
// slot's text reaches into the area.
func (s *Store) writeArea(slot int, start uint64, p []byte, offset uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case offset+uint64(len(p)) > s.SpareSize():
		return block.ErrRange
	case s.lengths[slot] > start-unit:
		return ErrSpareTaken
	}
	return block.WriteAt(s.disk, p, uint64(slot)*slotSize(s.disk)+start+offset)
}
