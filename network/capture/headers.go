package capture

import (
	"encoding/binary"
	"net/netip"

	"ringo/network/ether"
	"ringo/network/packet"
)

const protocolICMP = 1

// Headers is what filters ask of a frame. Each pair has the source first.
type Headers struct {
	macs      [2]ether.MAC
	tagged    bool
	vlan      uint16
	etherType uint16        // behind a tag
	addresses [2]netip.Addr // of IP or ARP
	isIP      bool
	protocol  uint8
	hasPorts  bool
	ports     [2]uint16
}

// isOf reports whether the frame belongs to a TCP connection with that end.
func (h *Headers) isOf(end netip.AddrPort) bool {
	if !h.hasPorts || h.protocol != packet.ProtocolTCP {
		return false
	}
	return netip.AddrPortFrom(h.addresses[0], h.ports[0]) == end || netip.AddrPortFrom(h.addresses[1], h.ports[1]) == end
}

// parser has the room to parse a frame without an allocation.
type parser struct {
	head    [packet.HeadSize]byte
	pieces  [1][]byte
	packet  packet.Packet
	headers Headers
}

// parse reads what it can of a frame, which may be malformed. The result is valid until the next call.
func (p *parser) parse(pieces [][]byte) *Headers {
	n := 0
	for _, piece := range pieces {
		n += copy(p.head[n:], piece)
	}
	h, open := &p.headers, &p.packet
	*h = Headers{}
	p.pieces[0] = p.head[:n]
	if open.Open(&ether.Frame{Pieces: p.pieces[:], Len: n}) != nil {
		return h
	}
	h.macs = [2]ether.MAC{open.Source(), open.Destination()}
	h.etherType = open.Type
	if open.Network > packet.HeaderSize {
		h.tagged, h.vlan = true, binary.BigEndian.Uint16(open.Head[packet.HeaderSize:])&0x0FFF
	}
	h.readAddresses(open.Head[open.Network:])
	t, ok := open.Transport()
	h.isIP, h.protocol = ok, t.Protocol
	if ok && !t.Rest && (t.Protocol == packet.ProtocolTCP || t.Protocol == packet.ProtocolUDP) && len(open.Head) >= t.At+4 {
		h.hasPorts = true
		h.ports = [2]uint16{binary.BigEndian.Uint16(open.Head[t.At:]), binary.BigEndian.Uint16(open.Head[t.At+2:])}
	}
	return h
}

func (h *Headers) readAddresses(b []byte) {
	const arpSize = 28
	switch {
	case h.etherType == packet.TypeIPv4 && len(b) >= packet.IPv4Size:
		h.addresses = [2]netip.Addr{netip.AddrFrom4([4]byte(b[12:])), netip.AddrFrom4([4]byte(b[16:]))}
	case h.etherType == packet.TypeIPv6 && len(b) >= packet.IPv6Size:
		h.addresses = [2]netip.Addr{netip.AddrFrom16([16]byte(b[8:])), netip.AddrFrom16([16]byte(b[24:]))}
	case h.etherType == packet.TypeARP && len(b) >= arpSize:
		h.addresses = [2]netip.Addr{netip.AddrFrom4([4]byte(b[14:])), netip.AddrFrom4([4]byte(b[24:]))}
	}
}
