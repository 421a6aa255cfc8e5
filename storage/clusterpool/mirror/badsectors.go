package mirror

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/storage/block"
)

// MaxBadSectors is how many sectors the copies of a mirror may leave out. More are a failing disk.
const MaxBadSectors = 512

// BadRange is sectors that could not be copied from a leg. The other legs lack them, so reads of them go
// to that leg alone, until they are written again.
type BadRange struct {
	Offset, Length uint64
	Leg            uint32 // its ID
}

// UnreadableError says that a copy has stopped at a sector that no current leg can read.
type UnreadableError struct {
	Leg    uint32 // the ID of one of them
	Offset uint64
	Err    error
}

func (e *UnreadableError) Error() string {
	return fmt.Sprintf("the sector at %d cannot be read: %v", e.Offset, e.Err)
}

func (e *UnreadableError) Unwrap() error { return e.Err }

// ErrorPolicy says what a copy does about sectors that no current leg can read. By default it fails.
type ErrorPolicy struct {
	// Unused reports whether a range holds nothing, and need not be copied. It may be nil.
	Unused func(offset, length uint64) bool
	// Holds reports whether a block is certainly in use. Damage is reported only for such blocks. It may be nil.
	Holds func(offset uint64) bool
	// Skip leaves other sectors out too, as a BadRange. The caller stores BadRanges before it relies on the copy.
	Skip bool
}

// SetErrorPolicy sets the policy of all copies from now on.
func (m *Mirror) SetErrorPolicy(p ErrorPolicy) { m.policy.Store(&p) }

// badSectors has, by the offset of each sector that was left out, the ID of the only leg that may hold it.
type badSectors struct {
	count atomic.Int64

	mu      sync.Mutex // protects holders
	holders map[uint64]uint32
}

// within returns the entries of a range.
func (b *badSectors) within(offset, length uint64) map[uint64]uint32 {
	if b.count.Load() == 0 {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	var some map[uint64]uint32
	for at, leg := range b.holders {
		if at >= offset && at-offset < length {
			if some == nil {
				some = map[uint64]uint32{}
			}
			some[at] = leg
		}
	}
	return some
}

func (b *badSectors) change(f func(holders map[uint64]uint32)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.holders == nil {
		b.holders = map[uint64]uint32{}
	}
	f(b.holders)
	b.count.Store(int64(len(b.holders)))
}

// SetBadRanges replaces the ranges that were left out. A writer calls Track too if there are any.
func (m *Mirror) SetBadRanges(all []BadRange) {
	m.bad.change(func(holders map[uint64]uint32) {
		clear(holders)
		for _, r := range all {
			for n := uint64(0); n < r.Length && len(holders) < MaxBadSectors; n += uint64(m.c.Sector) {
				holders[r.Offset+n] = r.Leg
			}
		}
	})
}

// BadRanges returns the ranges that were left out, in ascending order.
func (m *Mirror) BadRanges() (all []BadRange) {
	holders := m.bad.within(0, ^uint64(0))
	for _, at := range slices.Sorted(maps.Keys(holders)) {
		if n := len(all) - 1; n < 0 || all[n].Offset+all[n].Length != at || all[n].Leg != holders[at] {
			all = append(all, BadRange{Offset: at, Leg: holders[at]})
		}
		all[len(all)-1].Length += uint64(m.c.Sector)
	}
	return all
}

// source is nearest among the legs that hold all of a range. The error says why there is none.
func (m *Mirror) source(offset, length uint64, tried []*Leg) (*Leg, error) {
	for err := errNoLeg; ; err = block.ErrMedium {
		l := m.nearest(tried)
		if l == nil {
			return nil, err
		}
		if !m.lacks(l, offset, length) {
			return l, nil
		}
		tried = append(slices.Clip(tried), l)
	}
}

// lacks reports whether a range has a bad sector whose content only a leg other than l may hold.
func (m *Mirror) lacks(l *Leg, offset, length uint64) bool {
	for _, holder := range m.bad.within(offset, length) {
		if holder != l.ID {
			return true
		}
	}
	return false
}

// skipSector is for a sector that no current leg can read. Its range is locked.
func (m *Mirror) skipSector(offset uint64, cause error) error {
	from := m.nearest(nil)
	switch {
	case m.bad.within(offset, 1) != nil:
		return nil
	case from == nil:
		return errNoLeg
	case !m.policy.Load().Skip || m.bad.count.Load() >= MaxBadSectors:
		return &UnreadableError{from.ID, offset, cause}
	}
	m.bad.change(func(holders map[uint64]uint32) { holders[offset] = from.ID })
	return nil
}

// rewritten forgets the bad sectors in a locked range that was written to all legs, and stores the new list.
func (m *Mirror) rewritten(offset, length uint64) error {
	gone := m.bad.within(offset, length)
	if gone == nil {
		return nil
	}
	if err := m.Flush(); err != nil { // or a crash could leave a leg without the sectors, and no record of that
		return err
	}
	m.bad.change(func(holders map[uint64]uint32) {
		for at := range gone {
			delete(holders, at)
		}
	})
	err := m.c.StoreBadRanges()
	if err != nil {
		m.bad.change(func(holders map[uint64]uint32) { maps.Copy(holders, gone) })
	}
	return err
}
