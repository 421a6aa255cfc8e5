package memory

import (
	"fmt"
	"sync"
	"sync/atomic"
)

// Movable is device memory that the guest can place, such as a framebuffer behind a PCI BAR.
//
// Its content has a fixed address, its home, which dirty logs, snapshots, live migration and its
// device use, and which no vCPU can reach. The guest sees it in an aperture. So a move changes
// only the stage-2 table, and may come at any moment of a live migration.
type Movable struct {
	space *Space
	slot  *slot

	mu sync.RWMutex  // held to read while the table is changed by an address in the aperture
	at atomic.Uint64 // start of the aperture, or nowhere
}

// nowhere is the aperture of a Movable that the guest does not see.
const nowhere = ^GPA(0)

// AddMovable adds the slot of a Movable, which has no aperture yet. home is aligned to 2 MiB.
func (s *Space) AddMovable(home Slot) (*Movable, error) {
	if home.GPA&largeMask != 0 {
		return nil, rangeError("slot "+home.Name, home.GPA, home.Size, ErrAlignment)
	}
	m := &Movable{space: s}
	m.at.Store(uint64(nowhere))
	var err error
	if m.slot, err = newSlot(home, apertureTable{m}, false); err != nil {
		return nil, err
	}
	if err := s.slots.insert(m.slot); err != nil {
		return nil, err
	}
	return m, nil
}

// Home returns the range at which the host accesses the content.
func (m *Movable) Home() Range { return Range{m.slot.GPA, m.slot.Size} }

// MoveTo puts the aperture at g, which is aligned to 2 MiB. After an error there is none. Other
// vCPUs may reach the old one until their next exit: nothing is waited for.
func (m *Movable) MoveTo(g GPA) error {
	s := m.space
	s.slots.mu.Lock()
	defer s.slots.mu.Unlock()
	if err := m.hide(); err != nil {
		return err
	}
	switch {
	case g&largeMask != 0:
		return rangeError("move slot "+m.slot.Name, g, m.slot.Size, ErrAlignment)
	case uint64(g) > maxGPA-m.slot.Size:
		return rangeError("move slot "+m.slot.Name, g, m.slot.Size, ErrOutOfRange)
	}
	if err := s.slots.vacant(m.slot, g); err != nil {
		return err
	}
	m.at.Store(uint64(g))
	return nil
}

// Hide takes the aperture away. The content stays.
func (m *Movable) Hide() error {
	m.space.slots.mu.Lock()
	defer m.space.slots.mu.Unlock()
	return m.hide()
}

func (m *Movable) hide() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	at := GPA(m.at.Load())
	if at == nowhere {
		return nil
	}
	if err := m.space.stage2.Unmap(at, m.slot.Size); err != nil {
		return fmt.Errorf("hide slot %q: %w", m.slot.Name, err)
	}
	m.at.Store(uint64(nowhere))
	// Writes that the processor has noted by their old addresses cannot be assigned any more.
	m.space.logs.mark(m.slot.GPA, m.slot.Size)
	return nil
}

// inAperture calls f with the guest's address of g, unless there is no aperture.
func (m *Movable) inAperture(g GPA, f func(at GPA) error) error {
	m.mu.RLock()
	defer m.mu.RUnlock()
	if at := GPA(m.at.Load()); at != nowhere {
		return f(g - m.slot.GPA + at)
	}
	return nil
}

// apertureTable is the slotTable of a Movable.
type apertureTable struct{ *Movable }

// Map implements slotTable.
func (m apertureTable) Map(g GPA, h HPA, s PageSize, p Prot, t Type) error {
	return m.inAperture(g, func(at GPA) error { return m.space.stage2.Map(at, h, s, p, t) })
}

// Unmap implements slotTable.
func (m apertureTable) Unmap(g GPA, n uint64) error {
	return m.inAperture(g, func(at GPA) error { return m.space.stage2.Unmap(at, n) })
}

// Protect implements slotTable.
func (m apertureTable) Protect(g GPA, n uint64, p Prot) error {
	return m.inAperture(g, func(at GPA) error { return m.space.stage2.Protect(at, n, p) })
}

// Lookup implements slotTable.
func (m apertureTable) Lookup(g GPA) (found Mapping, ok bool) {
	_ = m.inAperture(g, func(at GPA) error {
		found, ok = m.space.stage2.Lookup(at)
		found.GPA += g - at
		return nil
	})
	return found, ok
}
