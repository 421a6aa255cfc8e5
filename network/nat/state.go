package nat

import (
	"fmt"
	"net/netip"
	"slices"

	"ringo/network/conntrack"
	"ringo/network/ether"
)

// State is what a router hands over in a live restart.
type State struct {
	Guests []GuestState `json:"guests,omitempty"`
	// Connections has a record of conntrack for each, followed by the node's address and port in its translated tuple.
	Connections []byte `json:"connections,omitempty"`
}

const connectionSize = conntrack.RecordSize + 4 + 2

// GuestState has the addresses of a guest.
type GuestState struct {
	Subnet    netip.Prefix `json:"subnet"`
	MAC       ether.MAC    `json:"mac"`
	Lease     uint32       `json:"lease,omitempty"`
	UsesLease bool         `json:"uses-lease,omitempty"`
	Static    []uint32     `json:"static,omitempty"`
}

// Export returns the guests' addresses and connections.
func (r *Router) Export() *State {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now = max(r.now, r.clock())
	r.sweep() // so that each connection belongs to the guest that has its address
	s := &State{}
	for _, in := range r.insides {
		for _, g := range slices.Concat(in.nics, in.extras) {
			x := GuestState{Subnet: in.prefix, MAC: g.MAC, Lease: uint32(g.lease), UsesLease: g.usesLease}
			for _, a := range g.static {
				x.Static = append(x.Static, uint32(a))
			}
			s.Guests = append(s.Guests, x)
		}
	}
	for id := range r.table.Exportable(r.now) {
		translated := r.table.Translated(id)
		s.Connections = r.table.AppendRecord(s.Connections, id, r.now)
		s.Connections = be.AppendUint32(s.Connections, uint32(addrOf(translated.Local)))
		s.Connections = be.AppendUint16(s.Connections, translated.LocalPort)
	}
	return s
}

// Import takes the state of the last start. The router has its networks and their running guests, and has routed nothing.
func (r *Router) Import(s *State) error {
	if len(s.Connections)%connectionSize != 0 {
		return fmt.Errorf("%d bytes are no list of NAT's connections", len(s.Connections))
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.now = max(r.now, r.clock())
	for _, x := range s.Guests {
		if i := slices.IndexFunc(r.insides, func(in *Inside) bool { return in.prefix == x.Subnet }); i >= 0 {
			r.insides[i].importGuest(x)
		}
	}
	for record := range slices.Chunk(s.Connections, connectionSize) {
		r.importConnection(record)
	}
	r.sweep()
	return nil
}

func (in *Inside) importGuest(x GuestState) {
	g := in.guestOf(x.MAC)
	if g == nil {
		return
	}
	if lease := addr(x.Lease); lease != g.lease && in.isForGuests(lease) && g.mayLease(lease) {
		in.setLease(g, lease)
	}
	if !g.Running { // it was not kept
		return
	}
	g.usesLease = x.UsesLease
	for _, static := range x.Static[:min(len(x.Static), maxStatic)] {
		if a := addr(static); in.isFree(a) {
			in.assign(a, g)
			g.static = append(g.static, a)
		}
	}
}

func (r *Router) importConnection(record []byte) {
	k, original := conntrack.RecordedTuple(record)
	in := insideOf(r.insides, addrOf(k.Local))
	if in == nil || in.via == nil {
		return
	}
	g := in.guestAt(addrOf(k.Local))
	translated, rest := k, record[conntrack.RecordSize:]
	translated.Local, translated.LocalPort, translated.VLAN = addrAt(rest).key(), be.Uint16(rest[4:]), in.via.id
	if g == nil || !g.Running || r.table.Find(&k, r.now) != conntrack.None || r.table.FindTranslated(&translated, r.now) != conntrack.None {
		return
	}
	share := g.share
	if original != conntrack.Out {
		share += guestShares
	}
	if id := r.table.ImportRecord(record, share, r.now); id != conntrack.None {
		r.table.Conn(id).Generation = g.generation
		r.table.SetTranslated(id, &translated)
		r.mappings.note(&translated, id)
	}
}
