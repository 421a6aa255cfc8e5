package nat

import (
	"net/netip"
	"slices"

	"ringo/network/ether"
)

// Drop is the reason why the router did not pass a packet on.
type Drop uint8

// The reasons.
const (
	passed       Drop = iota
	Spoofed           // its source is another guest's, or on the wrong side of the router
	Forbidden         // guests may not reach its destination
	NoRoute           // there is no way out for it
	Unresolved        // the next hop or the target of a forward does not answer ARP, or is off
	NoConnection      // it belongs to no connection, and cannot open one
	TableFull         // its VM has too many connections
	TooLarge          // it exceeds the next link's MTU, and must not be fragmented
	Expired           // its TTL has run out
	Invalid           // malformed, with IP options, or of a protocol that is not translated
	OverRate          // its guest sends too many packets to the gateway itself
	drops
)

// Lease is an address of a guest.
type Lease struct {
	Address netip.Addr // the zero value: no address was left for the NIC
	VM      string     // "" for an extra MAC address
	MAC     ether.MAC
	Running bool
	// Reserved says that the NIC's definition lists the address. Static says that the guest has taken it without DHCP.
	// InUse says that the guest was seen with it.
	Reserved, Static, InUse bool
}

// ForwardStatus is a forward with the address that it leads to now, which is the zero value if its VM has none.
type ForwardStatus struct {
	Forward
	Target   netip.Addr
	Accepted uint64 // connections
}

// Status is the state of a NAT network.
type Status struct {
	Leases      []Lease
	Forwards    []ForwardStatus
	Connections int
	Drops       [drops]uint64 // by reason
}

// Status returns the network's state. Counting its connections takes a pass over the whole table.
func (in *Inside) Status() Status {
	s, r := Status{Leases: in.Leases()}, in.router
	now := r.clock()
	r.mu.Lock()
	defer r.mu.Unlock()
	s.Drops, r.now = in.drops, max(r.now, now)
	s.Drops[passed] = 0
	for _, f := range in.settings.Forwards {
		x := ForwardStatus{Forward: f, Accepted: in.forwards[Service{uint16(f.Protocol), f.Port}].accepted}
		if a := in.target(&f); a != 0 {
			x.Target = a.ip()
		}
		s.Forwards = append(s.Forwards, x)
	}
	r.table.Len(r.now) // removes the expired entries
	for id := range r.table.Connections {
		if in.subnet.contains(addrOf(r.table.Tuple(id).Local)) && !r.table.Conn(id).Ended() {
			s.Connections++
		}
	}
	return s
}

// Leases lists the addresses of the NICs in their order, and then the addresses of extra MAC addresses.
func (in *Inside) Leases() (all []Lease) {
	in.router.mu.Lock()
	defer in.router.mu.Unlock()
	for _, g := range slices.Concat(in.nics, in.extras) {
		l := Lease{VM: g.VM, MAC: g.MAC, Running: g.Running}
		for _, a := range g.static {
			static := l
			static.Address, static.Static, static.InUse = a.ip(), true, true
			all = append(all, static)
		}
		if in.guestAt(g.lease) == g {
			l.Address, l.Reserved, l.InUse = g.lease.ip(), g.reserves(g.lease), g.usesLease
		}
		if l.InUse || len(g.static) == 0 && g.VM != "" {
			all = append(all, l)
		}
	}
	return all
}
