package net

import (
	"ringo/network/ether"
	"ringo/snapshot"
)

// modes are the filter's switches as one number, in the order of their commands.
func (f *filter) modes() (v uint8) {
	for i := range uint8(rxNoBroadcast + 1) {
		if *f.flag(i) {
			v |= 1 << i
		}
	}
	return v
}

// Save writes what the driver has said on the control queue. Frames that wait are
// lost.
func (m *model) Save(e *snapshot.Encoder) {
	f := m.filter.Load()
	e.Bytes("address", f.own[:])
	e.Uint8("modes", f.modes())
	for _, t := range []struct {
		name string
		list []ether.MAC
	}{{"unicast", f.unicast}, {"multicast", f.multicast}} {
		var p []byte
		for _, a := range t.list {
			p = append(p, a[:]...)
		}
		e.Bytes(t.name, p)
	}
	e.Uint64("offloads", m.offloads.Load())
	e.Uint16("pairs", uint16(m.active.Load()))
	e.Bool("announce", m.announce.Load())
}

// Restore takes it back. The guest is to announce itself when it runs.
func (m *model) Restore(d *snapshot.Decoder) func() {
	var f filter
	if copy(f.own[:], d.Bytes("address", 6)) != 6 {
		d.Refuse("address", "shorter than 6 bytes")
	}
	modes := d.Uint8("modes")
	for i := range uint8(rxNoBroadcast + 1) {
		*f.flag(i) = modes>>i&1 != 0
	}
	f.unicast = addresses(d, "unicast")
	f.multicast = addresses(d, "multicast")
	offloads, pairs, announce := d.Uint64("offloads"), int32(d.Uint16("pairs")), d.Bool("announce")
	if pairs < 1 || int(pairs) > len(m.pairs) {
		d.Refuse("pairs", "%d pairs receive, of %d", pairs, len(m.pairs))
	}
	return func() {
		m.forget()
		m.filter.Store(&f)
		m.offloads.Store(offloads & m.device.Features() & guestOffloads)
		m.active.Store(pairs)
		m.announce.Store(announce)
		m.moved = m.device.Features()&featureAnnounce != 0
	}
}

func addresses(d *snapshot.Decoder, name string) (list []ether.MAC) {
	p := d.Bytes(name, 6*tableMax)
	if len(p)%6 != 0 {
		d.Refuse(name, "%d bytes are no list of addresses", len(p))
		return nil
	}
	for ; len(p) > 0; p = p[6:] {
		list = append(list, ether.MAC(p[:6]))
	}
	return list
}
