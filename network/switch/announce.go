package vswitch

import (
	"slices"

	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

// Announce tells the switches outside of all addresses inside.
func (s *Switch) Announce() { s.announce(nil) }

// announce tells the switches outside that the addresses of a port, or of all, are
// behind the active uplinks now. They learn it from any frame; this one is what
// other hypervisors send too, a RARP request, which no host answers.
func (s *Switch) announce(only *Port) {
	members := s.bond.Load().members
	if len(members) == 0 {
		return
	}
	u := members[0]
	var frames []ether.Frame
	for _, k := range s.inside(only) {
		id, m := k.split()
		data := reverseRequest(m)
		if id != s.outside.vlans.untagged {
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

// inside lists the addresses behind a port, or behind all but the uplinks.
func (s *Switch) inside(only *Port) []key {
	s.mu.Lock()
	defer s.mu.Unlock()
	var list []key
	for i := range s.table.heads {
		for e := s.table.heads[i].Load(); e != nil; e = e.next.Load() {
			if p := e.port.Load(); p != s.outside && (only == nil || only == p) {
				list = append(list, e.key)
			}
		}
	}
	return list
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
