package scsi

import "slices"

// Change is what has happened to a logical unit.
type Change uint8

// The changes.
const (
	Added Change = iota
	Removed
	Resized
)

// Event is a change of which the controller has to tell its driver.
type Event struct {
	Change
	Address
}

// maxEvents bounds the events that wait for a driver that takes none. The oldest are dropped.
const maxEvents = 2 * MaxUnits

// OnEvent sets the function that is called after each new event, on any thread. It must not wait. The controller sets it
// before anything else uses the bus.
func (b *Bus) OnEvent(f func()) { b.onEvent = f }

func (b *Bus) post(e Event) {
	b.mu.Lock()
	if e.Change != Resized || !slices.Contains(b.events, e) {
		b.events = append(b.events, e)
	}
	b.events = b.events[max(len(b.events)-maxEvents, 0):]
	b.hasEvents.Store(true)
	b.mu.Unlock()
	b.onEvent()
}

// HasEvents reports whether an event waits.
func (b *Bus) HasEvents() bool { return b.hasEvents.Load() }

// TakeEvent removes the oldest event.
func (b *Bus) TakeEvent() (e Event, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.events) == 0 {
		return e, false
	}
	e, b.events = b.events[0], b.events[1:]
	b.hasEvents.Store(len(b.events) != 0)
	return e, true
}

func (b *Bus) setEvents(all []Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.events = all
	b.hasEvents.Store(len(all) != 0)
}
