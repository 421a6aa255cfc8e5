package scsi

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/storage/block"
)

// MaxUnits is how many logical units a bus can have.
const MaxUnits = 128

// ErrUnit says that a logical unit cannot be where it is asked for, or is not there.
var ErrUnit = errors.New("SCSI unit")

// Address is the place of a logical unit on its bus.
type Address struct{ Target, LUN uint8 }

// String returns TARGET:LUN.
func (a Address) String() string { return fmt.Sprintf("%d:%d", a.Target, a.LUN) }

func (a Address) compare(b Address) int {
	return cmp.Or(cmp.Compare(a.Target, b.Target), cmp.Compare(a.LUN, b.LUN))
}

// Bus is the logical units of one controller.
type Bus struct {
	units   atomic.Pointer[[]*Unit] // by address; a change replaces the slice
	added   int                     // counts the units that it has ever had
	onEvent func()
	abort   func(block.Disk) // the controller's requests

	mu        sync.Mutex
	events    []Event
	hasEvents atomic.Bool
}

// NewBus makes a bus with the units that it has at power-on.
func NewBus(units []Config) (*Bus, error) {
	b := &Bus{onEvent: func() {}, abort: func(block.Disk) {}}
	b.units.Store(new([]*Unit))
	for _, c := range units {
		if err := b.add(c); err != nil {
			b.Close()
			return nil, err
		}
	}
	return b, nil
}

func (b *Bus) all() []*Unit { return *b.units.Load() }

// Len returns the number of units.
func (b *Bus) Len() int { return len(b.all()) }

// find returns nil if no unit is there.
func (b *Bus) find(a Address) *Unit {
	for _, u := range b.all() {
		if u.address == a {
			return u
		}
	}
	return nil
}

// Has reports whether a unit is at an address.
func (b *Bus) Has(a Address) bool { return b.find(a) != nil }

// HasTarget reports whether a target has any unit.
func (b *Bus) HasTarget(target uint8) bool {
	return slices.ContainsFunc(b.all(), func(u *Unit) bool { return u.address.Target == target })
}

// Disks lists the disks, and the media that are in the CD drives.
func (b *Bus) Disks() iter.Seq[block.Disk] {
	return func(yield func(block.Disk) bool) {
		for _, u := range b.all() {
			if d := u.disk(); d != nil && !yield(d) {
				return
			}
		}
	}
}

func (b *Bus) add(c Config) error {
	switch {
	case b.Has(c.Address):
		return fmt.Errorf("%w: the address %v is taken", ErrUnit, c.Address)
	case b.Len() == MaxUnits:
		return fmt.Errorf("%w: a controller has at most %d", ErrUnit, MaxUnits)
	case !c.CDROM && c.Disk.Info().Sector > maxBlockSize:
		return fmt.Errorf("%w: %v has sectors of more than %d bytes", ErrUnit, c.Address, maxBlockSize)
	}
	u := newUnit(c)
	b.added++
	u.rank = b.added
	all := append(slices.Clone(b.all()), u)
	slices.SortFunc(all, func(x, y *Unit) int { return x.address.compare(y.address) })
	b.units.Store(&all)
	if !c.CDROM {
		c.Disk.OnResize(func() { b.resized(u) })
	}
	return nil
}

// Plug adds a unit while the controller is paused.
func (b *Bus) Plug(c Config) error {
	if err := b.add(c); err != nil {
		return err
	}
	b.find(c.Address).pending.Or(isUnknown)
	b.announce(Event{Added, c.Address})
	return nil
}

// Unplug removes a unit while the controller is paused. SCSI has no way to ask the guest first.
func (b *Bus) Unplug(a Address) error {
	u := b.find(a)
	if u == nil {
		return fmt.Errorf("%w: there is none at %v", ErrUnit, a)
	}
	u.close()
	b.units.Store(new(slices.DeleteFunc(slices.Clone(b.all()), func(x *Unit) bool { return x == u })))
	b.announce(Event{Removed, a})
	return nil
}

// announce tells the guest that a target has gained or lost a unit.
func (b *Bus) announce(e Event) {
	for _, u := range b.all() {
		if u.address.Target == e.Target && u.address != e.Address {
			u.pending.Or(unitsChanged)
		}
	}
	b.post(e)
}

func (b *Bus) resized(u *Unit) {
	u.measure()
	u.pending.Or(wasResized)
	b.post(Event{Resized, u.address})
}

// ResetUnits resets the units whose addresses match. The controller has to end their commands.
func (b *Bus) ResetUnits(match func(Address) bool) {
	for _, u := range b.all() {
		if match(u.address) {
			u.reset()
		}
	}
}

// Reset follows a reset of the controller. Its driver scans the bus afterwards, so no event is left to tell.
func (b *Bus) Reset() {
	b.ResetUnits(func(Address) bool { return true })
	b.setEvents(nil)
}

// Close ends the disks' notifications.
func (b *Bus) Close() {
	for _, u := range b.all() {
		u.close()
	}
}

func (u *Unit) close() {
	if u.drive == nil {
		u.disk().OnResize(nil)
	}
}
