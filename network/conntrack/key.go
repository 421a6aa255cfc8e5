package conntrack

import (
	"encoding/binary"
	"net/netip"
)

// Addr is an IP address as a number. One of IPv4 is in the lower half of Lo.
type Addr struct{ Hi, Lo uint64 }

// AddrOf converts an address.
func AddrOf(a netip.Addr) Addr {
	if a.Is4() {
		b := a.As4()
		return addr4(b[:])
	}
	b := a.As16()
	return addr6(b[:])
}

func addr4(b []byte) Addr { return Addr{Lo: uint64(binary.BigEndian.Uint32(b))} }
func addr6(b []byte) Addr { return Addr{binary.BigEndian.Uint64(b), binary.BigEndian.Uint64(b[8:])} }

// IP is the reverse of AddrOf.
func (a Addr) IP(ipv6 bool) netip.Addr {
	var b [16]byte
	binary.BigEndian.PutUint64(b[:], a.Hi)
	binary.BigEndian.PutUint64(b[8:], a.Lo)
	if ipv6 {
		return netip.AddrFrom16(b)
	}
	return netip.AddrFrom4([4]byte(b[12:]))
}

// Direction is that of a packet, or of the packet that has opened a connection.
type Direction uint8

// The directions, as the guest sees them.
const (
	Out Direction = iota
	In
)

// Key names a connection. Local is the guest's end. An ICMP query has its identifier as the port
// of the side that asks, and the request's type as that of the other. Other protocols than TCP and
// UDP have no ports.
type Key struct {
	Local, Remote         Addr
	LocalPort, RemotePort uint16
	VLAN                  uint16
	Protocol              uint8
	IPv6                  bool
}

// rest is the fields besides the addresses and IPv6.
func (k *Key) rest() uint64 {
	return uint64(k.LocalPort) | uint64(k.RemotePort)<<16 | uint64(k.VLAN)<<32 | uint64(k.Protocol)<<48
}

// equal is ==, which would call the runtime.
func (k *Key) equal(o *Key) bool {
	return k.LocalPort == o.LocalPort && k.RemotePort == o.RemotePort && k.Remote == o.Remote && k.Local == o.Local &&
		k.VLAN == o.VLAN && k.Protocol == o.Protocol && k.IPv6 == o.IPv6
}

// Service is the destination port of a packet in a direction, or the type of its ICMP request.
func (k *Key) Service(d Direction) uint16 {
	if d == Out {
		return k.RemotePort
	}
	return k.LocalPort
}

// Source is the sender of a packet in a direction.
func (k *Key) Source(d Direction) Addr {
	if d == Out {
		return k.Local
	}
	return k.Remote
}

func (k *Key) setAddresses(d Direction, source, destination Addr) {
	if d == Out {
		k.Local, k.Remote = source, destination
	} else {
		k.Local, k.Remote = destination, source
	}
}

func (k *Key) setPorts(d Direction, source, destination uint16) {
	if d == Out {
		k.LocalPort, k.RemotePort = source, destination
	} else {
		k.LocalPort, k.RemotePort = destination, source
	}
}
