package vswitch

import (
	"encoding/binary"
	"net/netip"
	"slices"

	"ringo/network/ether"
	"ringo/network/packet"
)

// guard lets a port speak for itself only.
type guard struct {
	mac       ether.MAC // zero: the port has none
	extra     []ether.MAC
	anyMAC    bool
	addresses []netip.Prefix
}

func newGuard(c PortConfig) guard {
	return guard{mac: c.MAC, extra: slices.Clone(c.ExtraMACs), anyMAC: c.AnyMAC || c.MAC == ether.MAC{}, addresses: slices.Clone(c.Addresses)}
}

// bound reports whether the port has a MAC.
func (g *guard) bound() bool { return g.mac != ether.MAC{} }

// lists reports whether an address is the port's MAC or one of its extra ones.
func (g *guard) lists(m ether.MAC) bool { return m == g.mac || slices.Contains(g.extra, m) }

// allows reports whether the port may use an address.
func (g *guard) allows(m ether.MAC) bool { return g.anyMAC && !m.IsGroup() || g.lists(m) }

// looksInto reports whether a frame from the port's own MAC still needs a check. Most do not.
func (g *guard) looksInto(p *packet.Packet) bool {
	return p.Type == packet.TypeARP || len(g.addresses) != 0
}

// check looks at who a frame without tags says it is from.
func (g *guard) check(p *packet.Packet) Drop {
	if !g.allows(p.Source()) {
		return SpoofedMAC
	}
	if !g.bound() {
		return passed
	}
	if p.Type == packet.TypeARP {
		return g.arp(p.Head[p.Network:])
	}
	if len(g.addresses) == 0 {
		return passed
	}
	t, ok := p.Transport()
	switch {
	case !ok: // neither IPv4 nor IPv6, or headers that hide what is behind them
		return SpoofedAddress
	case p.Type == packet.TypeIPv4:
		ok = g.ipv4(p, t)
	default:
		ok = g.ipv6(p, t)
	}
	if !ok {
		return SpoofedAddress
	}
	return passed
}

// owns reports whether an address is the port's.
func (g *guard) owns(a netip.Addr) bool {
	for _, prefix := range g.addresses {
		if prefix.Contains(a) {
			return true
		}
	}
	b := a.As16() // the link-local address that follows from a listed MAC
	return binary.BigEndian.Uint64(b[:]) == 0xFE80<<48 && b[11] == 0xFF && b[12] == 0xFE &&
		g.lists(ether.MAC{b[8] ^ 2, b[9], b[10], b[13], b[14], b[15]})
}

// refused returns the address for which check has returned SpoofedMAC.
func (g *guard) refused(p *packet.Packet) ether.MAC {
	if g.allows(p.Source()) {
		return ether.MAC(p.Head[p.Network+8:]) // ARP's sender
	}
	return p.Source()
}

// arp checks the sender's addresses. Who has no IP address yet asks whether the
// one that it wants is free.
func (g *guard) arp(b []byte) Drop {
	const ethernetAndIPv4, request = 0x0001_0800_06_04, 1
	if len(b) < 28 || binary.BigEndian.Uint64(b)>>16 != ethernetAndIPv4 {
		return Malformed
	}
	if !g.allows(ether.MAC(b[8:14])) {
		return SpoofedMAC
	}
	sender, target := netip.AddrFrom4([4]byte(b[14:])), netip.AddrFrom4([4]byte(b[24:]))
	if sender.IsUnspecified() && binary.BigEndian.Uint16(b[6:]) == request {
		sender = target
	}
	if len(g.addresses) > 0 && !g.owns(sender) {
		return SpoofedAddress
	}
	return passed
}

// ipv4 lets DHCP clients ask before they have an address, and nobody answer them.
func (g *guard) ipv4(p *packet.Packet, t packet.Transport) bool {
	source, destination := ports(p, t)
	sender := netip.AddrFrom4([4]byte(p.Head[p.Network+12:]))
	return source == 68 && destination == 67 && sender.IsUnspecified() ||
		g.owns(sender) && !(source == 67 && destination == 68)
}

// ipv6 lets those who have no address yet use neighbour discovery only.
func (g *guard) ipv6(p *packet.Packet, t packet.Transport) bool {
	source, destination := ports(p, t)
	sender := netip.AddrFrom16([16]byte(p.Head[p.Network+8:]))
	icmp := t.Protocol == packet.ProtocolICMPv6 && !t.Rest
	switch {
	case !g.owns(sender) && !(icmp && sender.IsUnspecified()):
		return false
	case source == 547 && destination == 546: // a DHCPv6 server's answer
		return false
	}
	return !icmp || g.neighbour(p.Head[t.At:], t.Fragment, sender)
}

// ports returns the ports of a UDP datagram, and zeroes for any other packet.
func ports(p *packet.Packet, t packet.Transport) (source, destination uint16) {
	udp := p.Head[t.At:]
	if t.Protocol != packet.ProtocolUDP || t.Rest || len(udp) < packet.UDPSize {
		return 0, 0
	}
	return binary.BigEndian.Uint16(udp), binary.BigEndian.Uint16(udp[2:])
}
