package conntrack

import (
	"encoding/binary"
	"net/netip"
)

// Addr is an IP address as a number. An IPv4 address is in the lower half of Lo.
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

// Direction says whether a packet leaves the guest or arrives there.
type Direction uint8

// The directions, as the guest sees them.
const (
	Out Direction = iota
	In
)

// A Tuple identifies a connection. Local is the guest's end, so packets in both directions have the same tuple.
//
// For an ICMP query, the port of the side that asks is the query's identifier, and the other port is the request's
// type. Protocols other than TCP, UDP and ICMP have no ports.
type Tuple struct {
	Local, Remote         Addr
	LocalPort, RemotePort uint16
	VLAN                  uint16
	Protocol              uint8
	IPv6                  bool
}

// rest packs the fields other than the addresses and IPv6 into one word.
func (k *Tuple) rest() uint64 {
	return uint64(k.LocalPort) | uint64(k.RemotePort)<<16 | uint64(k.VLAN)<<32 | uint64(k.Protocol)<<48
}

// equal compares two tuples. The operator == would call into the runtime.
func (k *Tuple) equal(o *Tuple) bool {
	return k.LocalPort == o.LocalPort && k.RemotePort == o.RemotePort && k.Remote == o.Remote && k.Local == o.Local &&
		k.VLAN == o.VLAN && k.Protocol == o.Protocol && k.IPv6 == o.IPv6
}

// Service returns the destination port of a packet in the direction d, or the type of its ICMP request.
func (k *Tuple) Service(d Direction) uint16 {
	if d == Out {
		return k.RemotePort
	}
	return k.LocalPort
}

// Source returns the sender of a packet in the direction d.
func (k *Tuple) Source(d Direction) Addr {
	if d == Out {
		return k.Local
	}
	return k.Remote
}

func (k *Tuple) setAddresses(d Direction, source, destination Addr) {
	if d == Out {
		k.Local, k.Remote = source, destination
	} else {
		k.Local, k.Remote = destination, source
	}
}

func (k *Tuple) setPorts(d Direction, source, destination uint16) {
	if d == Out {
		k.LocalPort, k.RemotePort = source, destination
	} else {
		k.LocalPort, k.RemotePort = destination, source
	}
}
