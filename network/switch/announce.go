package vswitch

import (
	"slices"
	"time"

	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

// A port's first announceBurst addresses are announced at once. The others follow in bursts of that size, because a
// trunk can have more addresses than a NIC's ring holds frames.
const (
	announceBurst = 64
	announcePause = time.Millisecond
)

// Announce tells the switches outside of all addresses inside.
func (s *Switch) Announce() { s.announce(nil) }

// announce tells the switches outside that the addresses of a port, or of all, are
// behind the active uplinks now.
func (s *Switch) announce(only *Port) {
	if len(s.bond.Load().members) == 0 {
		return
	}
	s.sendAnnouncements(s.firstBurst(only))
}

// firstBurst returns the first addresses of each port, and schedules the others.
func (s *Switch) firstBurst(only *Port) (first []key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, list := range s.inside(only) {
		n := min(len(list), announceBurst)
		first = append(first, list[:n]...)
		if n == len(list) {
			continue
		}
		if s.unannounced == nil {
			s.unannounced = map[*Port][]key{}
			time.AfterFunc(announcePause, s.announceMore)
		}
		s.unannounced[p] = list[n:]
	}
	return first
}

func (s *Switch) announceMore() { s.sendAnnouncements(s.nextBurst()) }

// nextBurst returns more addresses of one port, without those that have left it meanwhile.
func (s *Switch) nextBurst() (burst []key) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for p, list := range s.unannounced { // a random one, so that all advance
		n := min(len(list), announceBurst)
		burst = slices.DeleteFunc(list[:n], func(k key) bool {
			e := s.table.find(k)
			return e == nil || e.port.Load() != p || !p.Up()
		})
		s.unannounced[p] = list[n:]
		if n == len(list) {
			delete(s.unannounced, p)
		}
		break
	}
	if len(s.unannounced) == 0 {
		s.unannounced = nil
	} else {
		time.AfterFunc(announcePause, s.announceMore)
	}
	return burst
}

// sendAnnouncements sends a frame from each address. Switches learn from any; this one is what
// other hypervisors send too, a RARP request, which no host answers.
func (s *Switch) sendAnnouncements(addresses []key) {
	members := s.bond.Load().members
	if len(members) == 0 {
		return
	}
	u := members[0]
	var frames []ether.Frame
	for _, k := range addresses {
		id, m := k.split()
		data := reverseRequest(m)
		if id != s.config.UplinkVLAN {
			data = slices.Insert(data, 12, packet.TypeVLAN>>8, packet.TypeVLAN&0xFF, byte(id>>8), byte(id))
		}
		frames = append(frames, ether.Frame{Pieces: [][]byte{data}, Len: len(data)})
	}
	for batch := range slices.Chunk(frames, 64) {
		r := offload.Result{Frames: uint64(u.outlet.Send(batch))}
		for _, f := range batch[:r.Frames] {
			r.Bytes += uint64(f.Len)
		}
		r.NoRoom = uint64(len(batch)) - r.Frames
		u.received.took(r)
	}
}

// inside lists the addresses behind a port, or behind all but the uplinks: its MAC, those that it
// has learned, and its MAC in its tagged VLANs. An extra MAC that it has not sent from is not among
// them, since it may be in use elsewhere. The lock is held.
func (s *Switch) inside(only *Port) map[*Port][]key {
	all := map[*Port][]key{}
	for _, p := range (*s.ports.Load())[1:] {
		if (only == nil || only == p) && p.Up() {
			all[p] = slices.Clone(p.fixed[:min(len(p.fixed), 1)])
		}
	}
	now := int64(s.config.Now())
	for e := range s.table.all {
		p := e.port.Load()
		if list, ok := all[p]; ok && !e.fixed && !s.table.expired(e, now) {
			all[p] = append(list, e.key)
		}
	}
	for p := range all {
		if r := p.policy.Load(); r.guard.bound() {
			r.vlans.eachTagged(func(id uint16) { all[p] = append(all[p], keyOf(id, r.guard.mac)) })
		}
	}
	return all
}

// reverseRequest asks for the IP address of the sender.
func reverseRequest(m ether.MAC) []byte {
	b := make([]byte, 60) // the smallest frame
	copy(b, ether.Broadcast[:])
	copy(b[6:], m[:])
	copy(b[12:], []byte{packet.TypeRARP >> 8, packet.TypeRARP & 0xFF, 0, 1, 8, 0, 6, 4, 0, 3})
	copy(b[22:], m[:])
	copy(b[32:], m[:])
	return b
}
