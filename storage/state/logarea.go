package state

import (
	"errors"
	"slices"

	"ringo/storage/block"
)

// LogSize is the size of the area for the node's log. That area lies before the spare area, and a long text overwrites
// both.
func (s *Store) LogSize() uint64 { return s.SpareSize() }

// ReadLog reads from the log area. The result has one element, or for a Mirror one for each disk.
func (s *Store) ReadLog(offset, length uint64) ([][]byte, error) {
	if offset+length > s.LogSize() {
		return nil, block.ErrRange
	}
	p := make([]byte, length)
	if err := block.ReadAt(s.disk, p, s.spareStart()-s.LogSize()+offset); err != nil {
		return nil, err
	}
	return [][]byte{p}, nil
}

// WriteLog writes to the log area, and waits for stable storage.
func (s *Store) WriteLog(p []byte, offset uint64) error {
	if err := s.writeArea(1, slotSize(s.disk)-s.SpareSize()-s.LogSize(), p, offset); err != nil {
		return err
	}
	return s.flush()
}

// LogSize returns the size of the log area on each disk.
func (m *Mirror) LogSize() uint64 { return m.geometry.Load().LogSize() }

// ReadLog reads the log area of each disk. The results differ if a disk has been missing. It fails only if no disk can
// be read.
func (m *Mirror) ReadLog(offset, length uint64) (all [][]byte, err error) {
	m.mu.Lock()
	m.prune()
	copies := slices.Clone(m.copies)
	m.mu.Unlock()
	if len(copies) == 0 {
		return nil, ErrNoCopy
	}
	for _, c := range copies {
		one, failure := c.store.ReadLog(offset, length)
		all, err = append(all, one...), errors.Join(err, failure)
	}
	if all != nil {
		return all, nil
	}
	return nil, err
}

// WriteLog writes to the log area of all disks. It begins no branch, so the log alone never makes disks diverge.
func (m *Mirror) WriteLog(p []byte, offset uint64) error {
	p = slices.Clone(p) // a disk that is given up may still read it
	m.mu.Lock()
	defer m.mu.Unlock()
	m.prune()
	if len(m.copies) == 0 {
		return ErrNoCopy
	}
	return m.each(func(c *Copy) error { return c.store.WriteLog(p, offset) })
}

// EraseLog clears the log area, where a disk that was used before has another installation's log.
func EraseLog(k Keeper) error { return k.WriteLog(make([]byte, k.LogSize()), 0) }
