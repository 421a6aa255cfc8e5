package nat

import (
	"hash/maphash"
	"slices"

	"ringo/network/conntrack"
	"ringo/network/packet"
)

const (
	guestPorts = 1<<16 - FirstPort

	// A guest's address and port have a fixed sequence of candidates for the node's port. The first few can become their
	// mapping. The others only serve single connections. At least a fifth of all ports are free towards any server, so
	// that is plenty.
	mappingCandidates = 8
	allCandidates     = 128
)

// mappings lets a guest's socket keep one port of the node for all servers, which NAT traversal needs (RFC 4787, REQ-1).
//
// A mapping lasts as long as the connection that has last sent from its port. Nothing else depends on it: a translated
// tuple is unique anyway.
type mappings struct {
	seed     maphash.Seed
	tcp, udp [guestPorts]conntrack.ID // that connection, which may be gone
}

// lastSender returns the slot of a translated tuple's port, or nil if that has no mapping.
func (m *mappings) lastSender(translated *conntrack.Tuple) *conntrack.ID {
	switch {
	case translated.LocalPort < FirstPort:
		return nil
	case translated.Protocol == packet.ProtocolTCP:
		return &m.tcp[translated.LocalPort-FirstPort]
	case translated.Protocol == packet.ProtocolUDP:
		return &m.udp[translated.LocalPort-FirstPort]
	}
	return nil
}

// note records that a connection has sent a packet.
func (m *mappings) note(translated *conntrack.Tuple, id conntrack.ID) {
	if slot := m.lastSender(translated); slot != nil {
		*slot = id
	}
}

// candidate returns the nth port of the node for a connection's guest and port. The first is the guest's own port, if
// that is in the guests' range.
func (m *mappings) candidate(k *conntrack.Tuple, n int) uint16 {
	if n == 0 && k.LocalPort >= FirstPort {
		return k.LocalPort
	}
	socket := k.Local.Lo<<32 | uint64(k.LocalPort)<<16 | uint64(n)
	return uint16(FirstPort + maphash.Comparable(m.seed, socket)%guestPorts)
}

// mappedTo returns a connection of the socket whose mapping a translated tuple's port is, or nil if that is free.
func (r *Router) mappedTo(translated *conntrack.Tuple) *conntrack.Tuple {
	slot := r.mappings.lastSender(translated)
	if slot == nil || !r.table.IsLive(*slot, r.now) {
		return nil
	}
	if now := r.table.Translated(*slot); now.LocalPort != translated.LocalPort || now.Protocol != translated.Protocol {
		return nil // the entry has been reused
	}
	return r.table.Tuple(*slot)
}

// mapPort chooses the local port of translated for the new connection k, and reports whether there is one. In this order,
// it takes the port that is forwarded to the guest's socket, the socket's mapping, a port that is nobody's mapping, or any.
func (in *Inside) mapPort(translated, k *conntrack.Tuple) bool {
	r := in.router
	takes := func(port uint16) bool {
		translated.LocalPort = port
		return in.mayUse(translated, k)
	}
	if port := in.forwardedPort(k); port != 0 && takes(port) {
		return true
	}
	var free uint16
	for n := range mappingCandidates {
		port := r.mappings.candidate(k, n)
		translated.LocalPort = port
		switch user := r.mappedTo(translated); {
		case user == nil && free == 0 && takes(port):
			free = port
		case user != nil && user.Local == k.Local && user.LocalPort == k.LocalPort && takes(port):
			return true
		}
	}
	if free != 0 {
		return takes(free)
	}
	for n := range allCandidates {
		if takes(r.mappings.candidate(k, n)) {
			return true
		}
	}
	return false
}

// forwardedPort returns the port of the node that is forwarded to the local end of a connection, or 0.
//
// A server may trust the node's privileged ports, as NFS does. So a guest sends from one only to the same port, as IKE does.
func (in *Inside) forwardedPort(k *conntrack.Tuple) uint16 {
	const firstUnprivileged = 1024
	for i := range in.settings.Forwards {
		f := &in.settings.Forwards[i]
		offset := k.LocalPort - f.To // wraps around below f.To
		if f.Protocol != k.Protocol || offset > f.More || in.target(f) != addrOf(k.Local) {
			continue
		}
		if port := f.Port + offset; port >= firstUnprivileged || port == k.RemotePort {
			return port
		}
	}
	return 0
}

// mayUse reports whether the connection k may use a translated tuple. The tuple must be unused. Its port must not be
// the node's own, nor be forwarded to anything but the local end of k.
func (in *Inside) mayUse(translated, k *conntrack.Tuple) bool {
	if _, ofNode := slices.BinarySearch(in.via.reserved, translated.LocalPort); ofNode {
		return false
	}
	other, f := in.via.forwardOf(translated.Protocol, translated.LocalPort)
	if f != nil && (f.guestPort(translated.LocalPort) != k.LocalPort || other.target(&f.Forward) != addrOf(k.Local)) {
		return false
	}
	return in.router.table.FindTranslated(translated, in.router.now) == conntrack.None
}
