package journal

import (
	"errors"

	"ringo/storage/block"
)

// Enlarge gives the journal's disk a larger size, durably, and returns the disk. An error that wraps ErrFull promises
// that the size is unchanged.
type Enlarge func(size uint64) (block.Disk, error)

// Size returns how many bytes of a snapshot and entries the journal holds.
func (j *Journal) Size() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return int(j.halfSize())
}

// DiskSize returns the size of the journal's disk.
func (j *Journal) DiskSize() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.disk.Info().Size
}

// Grow moves the journal to a larger size of its disk.
//
// The second half lies wherever the disk's size puts it, but the first never moves. So the size changes only while the
// first half is current, and a power cut leaves a valid journal at either size.
func (j *Journal) Grow(size uint64, enlarge Enlarge) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case j.failed != nil:
		return j.failed
	case j.growing != nil:
		return j.growing()
	case j.generation%2 == 1:
		if err := j.rewrite(j.stored); err != nil {
			return err
		}
	}
	inDoubt := false
	j.growing = func() error {
		d, err := enlarge(size)
		if err == nil {
			j.disk = d
		}
		inDoubt = err != nil && (inDoubt || !errors.Is(err, ErrFull))
		if !inDoubt {
			j.growing = nil
			return err
		}
		return errors.New(err.Error()) // not ErrFull, after which the journal would be unchanged
	}
	return j.growing()
}
