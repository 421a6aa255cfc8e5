package vswitch

import (
	"encoding/binary"
	"slices"
	"sync/atomic"

	"ringo/internal/locked"
	"ringo/network/ether"
	"ringo/network/packet"
)

// Uplink is a card of the machine by which the outside is reached.
type Uplink struct {
	taps
	sw     *Switch
	link   ether.Link
	outlet *outlet
	use    Use // under the switch's choice

	next    atomic.Pointer[func(*ether.Frame)] // gets what is for the next bridge only
	changed atomic.Pointer[func()]
	strays  atomic.Uint64

	sent, received flow // as the outside sees them
}

// AddUplink takes a card into use. The switch does not close it.
func (s *Switch) AddUplink(link ether.Link) *Uplink {
	u := &Uplink{sw: s, link: link}
	u.outlet = newOutlet(link, &u.taps, nil)
	locked.Do(&s.choice, func() {
		if s.config.Aggregate {
			u.use = Blocked
		} else if s.config.Static {
			u.use = Distributing
		}
		s.uplinks = append(s.uplinks, u)
	})
	link.Connect(u)
	link.OnChange(func() {
		s.choose()
		if f := u.changed.Load(); f != nil {
			(*f)()
		}
	})
	s.choose()
	return u
}

// Remove gives the card back. The switch does not use it when it returns.
func (u *Uplink) Remove() {
	s := u.sw
	s.SetUses(map[*Uplink]Use{u: Blocked})
	u.link.OnChange(nil)
	u.link.Connect(nil)
	u.outlet.close()
	u.unplug()
	s.choice.Lock()
	defer s.choice.Unlock()
	s.uplinks = slices.DeleteFunc(s.uplinks, func(o *Uplink) bool { return o == u })
	s.removed.add(u.Stats())
}

// Active reports whether frames go out this way.
func (u *Uplink) Active() bool { return slices.Contains(u.sw.bond.Load().members, u) }

// Emit puts a control frame on this card's cable, also while the card waits or is nearly full.
func (u *Uplink) Emit(frame []byte) {
	u.outlet.Send([]ether.Frame{{Pieces: [][]byte{frame}, Len: len(frame), Priority: true}})
}

// OnReserved says who looks at the frames that come by this card, also while it waits, and
// are for the next bridge only. The switch drops them. f must not wait.
func (u *Uplink) OnReserved(f func(*ether.Frame)) { u.next.Store(&f) }

// OnChange says whom to call after the card's link has gone up or down.
func (u *Uplink) OnChange(f func()) { u.changed.Store(&f) }

// Features is what the switch takes.
func (u *Uplink) Features() ether.Features { return features(&u.sw.mtu) }

// Send takes frames from outside. Those that come by a card that waits are dropped:
// broadcasts reach all cards, and guests want them once.
func (u *Uplink) Send(batch []ether.Frame) int {
	u.show(batch)
	s, next := u.sw, u.next.Load()
	active := slices.Contains(s.bond.Load().collectors, u)
	for i := range batch {
		h := headerOf(&batch[i])
		if to := ether.MAC(h[:]); next != nil && isReserved(to) {
			(*next)(&batch[i])
		} else if !active && !to.IsGroup() && s.isInside(&h) {
			u.strays.Add(1)
		}
	}
	if active {
		s.forward(s.outside, s.outside.policy.Load(), &u.sent, batch)
	} else {
		u.sent.drops[Inactive].Add(uint64(len(batch)))
	}
	return len(batch)
}

// header is a frame's first bytes.
type header [packet.HeaderSize + packet.TagSize]byte

func headerOf(f *ether.Frame) (h header) {
	at := 0
	for _, p := range f.Pieces {
		at += copy(h[at:], p)
		if at == len(h) {
			break
		}
	}
	return h
}

// isInside reports whether a frame from outside is for an address behind a port.
func (s *Switch) isInside(h *header) bool {
	vlan := s.config.UplinkVLAN
	if id := binary.BigEndian.Uint16(h[14:]) & 0x0FFF; binary.BigEndian.Uint16(h[12:]) == packet.TypeVLAN && id != 0 {
		vlan = id
	}
	e := s.table.find(keyOf(vlan, ether.MAC(h[:])))
	return e != nil && e.port.Load() != s.outside
}

// Strays counts the unicast frames for ports of this switch that came while the card waited.
// A switch outside sends them if it floods, or takes the card for part of a port channel.
func (u *Uplink) Strays() uint64 { return u.strays.Load() }

// Stats returns the card's counters: Sent came from outside, Received went there.
func (u *Uplink) Stats() Stats { return Stats{Sent: u.sent.load(), Received: u.received.load()} }

// UplinkStats returns the counters of all uplinks together.
func (s *Switch) UplinkStats() Stats {
	s.choice.Lock()
	defer s.choice.Unlock()
	all := s.outside.Stats()
	all.add(s.removed)
	for _, u := range s.uplinks {
		all.add(u.Stats())
	}
	return all
}
