package conntrack

import (
	"encoding/binary"

	"ringo/network/ether"
	"ringo/network/packet"
)

// Kind says how a packet can relate to a connection.
type Kind uint8

// The kinds.
const (
	Invalid       Kind = iota // its headers are broken, too long or source-routed
	NotIP                     // ARP, or any other EtherType
	Untracked                 // ICMP that is neither a query nor an error; its type is the Service
	Opening                   // a SYN or an ICMP request
	Data                      // belongs to a connection, or starts one
	Answer                    // can only belong to an existing connection: SYN-ACK, FIN, RST, an ICMP reply
	Error                     // an ICMP error; it has the Tuple of the packet that it quotes
	LaterFragment             // has no transport header
)

// Flags of TCP.
const (
	FIN = 1 << iota
	SYN
	RST
	PSH
	ACK
	URG
)

// Headers holds the fields of a packet that connection tracking needs.
type Headers struct {
	Tuple
	Kind      Kind
	Direction Direction
	Flags     uint8 // TCP's flags; 0 for other protocols
	HopLimit  uint8
	Seq, Ack  uint32
	At        int // where the transport header begins in the packet's Head
	// If Fragment is set, the packet has the bytes from Offset to End of the datagram with this ID.
	Fragment    bool
	ID          uint32
	Offset, End int
}

var be = binary.BigEndian

// Parse reads the copied headers of a packet. vlan serves only to tell apart equal addresses in different VLANs of a
// trunk.
func (h *Headers) Parse(p *packet.Packet, d Direction, vlan uint16) {
	*h = Headers{Direction: d}
	h.VLAN = vlan
	ip, size := p.Head[p.Network:], p.Len-p.Network
	var header, total int
	switch p.Type {
	case packet.TypeIPv4:
		header, total = h.ipv4(ip, d)
	case packet.TypeIPv6:
		header, total = h.ipv6(ip, d)
	default:
		h.Kind = NotIP
		return
	}
	if p.Segment != ether.Whole { // each segment gets its own length
		total = size
	}
	if header == 0 || header > total || total > size {
		return
	}
	h.At = p.Network + header
	if h.Fragment {
		h.End += h.Offset + total - header
		if h.Offset != 0 {
			h.Kind = LaterFragment
			return
		}
	}
	h.Kind = h.transport(ip[header:min(total, len(ip))], total-header) // padding is no header
}

// transport parses the transport header. b is the beginning of the IP payload, and size is the payload's full length.
func (h *Headers) transport(b []byte, size int) Kind {
	switch h.Protocol {
	case packet.ProtocolTCP:
		if len(b) < packet.TCPSize || b[12]>>4 < 5 || int(b[12]>>4)*4 > size {
			return Invalid
		}
		h.setPorts(h.Direction, be.Uint16(b), be.Uint16(b[2:]))
		h.Seq, h.Ack, h.Flags = be.Uint32(b[4:]), be.Uint32(b[8:]), b[13]
		return kindByFlags[h.Flags&(FIN|SYN|RST|ACK)]
	case packet.ProtocolUDP:
		if len(b) < packet.UDPSize {
			return Invalid
		}
		h.setPorts(h.Direction, be.Uint16(b), be.Uint16(b[2:]))
	case ProtocolICMP, packet.ProtocolICMPv6:
		return h.icmp(b)
	}
	return Data
}

var kindByFlags = [2 * ACK]Kind{SYN: Opening, ACK: Data, SYN | ACK: Answer, FIN | ACK: Answer, RST: Answer, RST | ACK: Answer}

// FragmentTuple returns the tuple under which the fragments of the packet's datagram are tracked. No connection can
// have this tuple, since the upper bits of its VLAN are set.
func (h *Headers) FragmentTuple() Tuple {
	k := h.Tuple
	id := h.ID
	if !h.IPv6 { // in IPv4 the protocol is part of a datagram's identity
		id |= uint32(h.Protocol) << 16
	}
	k.LocalPort, k.RemotePort, k.Protocol = uint16(id>>16), uint16(id), headerFragment
	k.VLAN |= 0x8000 | uint16(h.Direction)<<14
	return k
}
