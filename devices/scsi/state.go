package scsi

import (
	"ringo/devices"
	"ringo/devices/scsi/mmc"
	"ringo/snapshot"
)

// savedUnit is the state of a unit, with what is needed to check that it is restored into its like.
type savedUnit struct {
	Address
	isCD         bool
	shift        uint8
	blocks       uint64
	pending      uint32
	writeThrough bool
	drive        mmc.State
}

func (s *savedUnit) visit(f devices.Fields) {
	f.Visit("target", &s.Target)
	f.Visit("lun", &s.LUN)
	f.Visit("attentions", &s.pending)
	f.Visit("cdrom", &s.isCD)
	if s.isCD {
		s.drive.Visit(f)
		return
	}
	f.Visit("block-shift", &s.shift)
	f.Visit("blocks", &s.blocks)
	f.Visit("write-through", &s.writeThrough)
}

func (e *Event) visit(f devices.Fields) {
	f.Visit("change", (*uint8)(&e.Change))
	f.Visit("target", &e.Target)
	f.Visit("lun", &e.LUN)
}

// Save writes the units and the events, as a part of the state of a paused controller.
func (b *Bus) Save(e *snapshot.Encoder) {
	f := devices.Fields{Encoder: e}
	e.Uint16("units", uint16(b.Len()))
	for _, u := range b.all() {
		u.saved().visit(f)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	e.Uint16("events", uint16(len(b.events)))
	for i := range b.events {
		b.events[i].visit(f)
	}
}

func (u *Unit) saved() *savedUnit {
	s := &savedUnit{
		Address: u.address, isCD: u.drive != nil, shift: uint8(u.shift),
		blocks: u.blocks.Load(), pending: u.pending.Load(), writeThrough: u.writeThrough.Load(),
	}
	if s.isCD {
		u.mu.Lock()
		defer u.mu.Unlock()
		s.drive = u.drive.State
	}
	return s
}

// Restore reads what Save has written. apply makes that the state, and tells the guest of each disk that has another size
// here.
func (b *Bus) Restore(d *snapshot.Decoder) (apply func()) {
	f, units := devices.Fields{Decoder: d}, b.all()
	if n := d.Uint16("units"); int(n) != len(units) {
		d.Refuse("units", "%d, and the controller here has %d disks and CD drives", n, len(units))
	}
	states := make([]savedUnit, len(units))
	for i, u := range units {
		s := &states[i]
		s.visit(f)
		if s.Address != u.address || s.isCD != (u.drive != nil) || uint(s.shift) != u.shift {
			d.Refuse("target", "the unit %v has another address, kind or sector size here", s.Address)
		}
	}
	count := int(d.Uint16("events"))
	if count > maxEvents {
		d.Refuse("events", "%d, and there can be %d", count, maxEvents)
	}
	events := make([]Event, min(count, maxEvents))
	for i := range events {
		events[i].visit(f)
	}
	return func() {
		b.setEvents(events)
		for i, u := range units {
			b.restoreUnit(u, &states[i])
		}
	}
}

func (b *Bus) restoreUnit(u *Unit, s *savedUnit) {
	u.pending.Store(s.pending & (wasReset | wasResized | unitsChanged | isUnknown))
	u.writeThrough.Store(s.writeThrough)
	if s.isCD {
		u.mu.Lock()
		defer u.mu.Unlock()
		u.drive.Restore(s.drive)
		return
	}
	u.measure()
	if s.blocks != u.blocks.Load() {
		b.resized(u)
	}
}
