package balloon

import (
	"encoding/binary"
	"time"

	"ringo/devices/virtio"
	"ringo/snapshot"
)

// Stats are the guest's own figures: bytes, or events since its start. What a
// driver does not know is 0.
type Stats struct {
	SwapIn, SwapOut uint64
	MajorFaults     uint64
	MinorFaults     uint64
	Free            uint64 // used by nobody
	Total           uint64
	Available       uint64 // for new programs, without swapping
	Caches          uint64 // can be had back at once
}

// fields are the figures by their tags (section 5.5.6.4 "Memory Statistics
// Tags").
func (s *Stats) fields() [8]*uint64 {
	return [8]*uint64{
		&s.SwapIn, &s.SwapOut, &s.MajorFaults, &s.MinorFaults, &s.Free, &s.Total, &s.Available, &s.Caches,
	}
}

const (
	statSize = 10 // a tag of 2 bytes and a value of 8
	statsMax = 32
)

// Status is the state of a balloon, with what the guest has told last. None of that can be trusted.
type Status struct {
	Target, Actual uint64 // bytes
	Stats          Stats
	// Reports counts the statistics that have arrived.
	Reports uint64
	// Deflates says that a driver runs which takes pages back before its guest kills a process.
	Deflates bool
}

// Status may be called at any time.
func (b *Balloon) Status() Status {
	m := &b.model
	m.mu.Lock()
	defer m.mu.Unlock()
	return Status{
		Target: uint64(m.target.Load()) << pageShift, Actual: b.Actual(), Stats: m.stats, Reports: m.reports,
		Deflates: b.Running() && b.Features()&featureDeflate != 0,
	}
}

// Every has the guest asked for statistics in that interval; 0 ends it.
func (b *Balloon) Every(d time.Duration) {
	m := &b.model
	m.mu.Lock()
	m.every = d
	m.mu.Unlock()
	if d == 0 {
		m.ask.Stop()
		return
	}
	m.ask.Reset(d)
}

// takeStats reads figures and keeps the buffer, until new ones are wanted.
func (m *model) takeStats(q *virtio.Queue) {
	var p [statSize * statsMax]byte
	for c := q.Pop(); c != nil; c = q.Pop() {
		n := min(virtio.Len(c.Out), uint64(len(p)))
		if err := c.ReadAt(p[:n], 0); err != nil {
			c.Fail(err)
		}
		var s Stats
		fields := s.fields()
		for b := p[:n-n%statSize]; len(b) > 0; b = b[statSize:] {
			if tag := binary.LittleEndian.Uint16(b); int(tag) < len(fields) {
				*fields[tag] = binary.LittleEndian.Uint64(b[2:])
			}
		}
		m.mu.Lock()
		m.stats = s
		m.reports++
		m.giveBack()
		m.held = c
		m.mu.Unlock()
	}
}

// giveBack returns the buffer, which asks for new figures. mu is held.
func (m *model) giveBack() {
	if c := m.held; c != nil {
		m.held = nil
		c.Queue().Push(c, 0, false)
	}
}

// askStats is called by the clock.
func (m *model) askStats() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.giveBack()
	if m.every != 0 {
		m.ask.Reset(m.every)
	}
}

// Pause puts the buffer aside, which is saved with the queue; Resume finds it
// there, and with it the figures of before.
func (m *model) Pause() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c := m.held; c != nil {
		m.held = nil
		c.Queue().Keep(c)
	}
}

// Resume does nothing: the queue is served again.
func (m *model) Resume() {}

// Close ends the questions.
func (m *model) Close() { m.ask.Stop() }

// Save writes what was asked for and given.
func (m *model) Save(e *snapshot.Encoder) {
	e.Uint32("target", m.target.Load())
	e.Uint32("actual", m.actual.Load())
}

// Restore takes it back.
func (m *model) Restore(d *snapshot.Decoder) func() {
	target, actual := d.Uint32("target"), d.Uint32("actual")
	return func() {
		m.target.Store(target)
		m.actual.Store(actual)
	}
}
