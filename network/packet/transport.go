package packet

import "encoding/binary"

// Protocol numbers of IPv4 and next headers of IPv6.
const (
	ProtocolTCP    = 6
	ProtocolUDP    = 17
	ProtocolICMPv6 = 58

	headerHopByHop    = 0
	headerRouting     = 43
	headerFragment    = 44
	headerAuth        = 51
	headerDestination = 60
	headerMobility    = 135
	headerHIP         = 139
	headerShim6       = 140
)

// Sizes of fixed headers.
const (
	IPv4Size = 20
	IPv6Size = 40
	TCPSize  = 20
	UDPSize  = 8
)

// Transport is what an IP packet carries.
type Transport struct {
	Protocol uint8
	At       int // where it begins; not beyond Head
	// Fragment: the packet is part of another one; Rest: and not its beginning, so
	// there is no transport header.
	Fragment, Rest bool
}

// Transport finds the header behind IPv4 with its options or IPv6 with its
// extension headers. It is false for other packets, and for headers that are
// broken or do not end in Head.
func (p *Packet) Transport() (Transport, bool) {
	switch p.Type {
	case TypeIPv4:
		return p.behindIPv4()
	case TypeIPv6:
		return p.behindIPv6()
	}
	return Transport{}, false
}

func (p *Packet) behindIPv4() (Transport, bool) {
	ip := p.Head[p.Network:]
	if len(ip) < IPv4Size || ip[0]>>4 != 4 {
		return Transport{}, false
	}
	size := int(ip[0]&0xF) * 4
	if size < IPv4Size || size > len(ip) {
		return Transport{}, false
	}
	fragment := binary.BigEndian.Uint16(ip[6:])
	return Transport{
		Protocol: ip[9],
		At:       p.Network + size,
		Fragment: fragment&0x3FFF != 0,
		Rest:     fragment&0x1FFF != 0,
	}, true
}

func (p *Packet) behindIPv6() (Transport, bool) {
	ip := p.Head[p.Network:]
	if len(ip) < IPv6Size || ip[0]>>4 != 6 {
		return Transport{}, false
	}
	t := Transport{Protocol: ip[6], At: p.Network + IPv6Size}
	for !t.Rest { // each turn goes on by 8 bytes or more
		next := p.Head[t.At:]
		size := 8
		switch t.Protocol {
		case headerHopByHop, headerRouting, headerDestination, headerMobility, headerHIP, headerShim6:
			if len(next) >= 2 {
				size += int(next[1]) * 8
			}
		case headerAuth:
			if len(next) >= 2 {
				size += int(next[1]) * 4
			}
		case headerFragment:
			if len(next) >= 4 {
				t.Fragment, t.Rest = true, next[2] != 0 || next[3]&0xF8 != 0
			}
		default:
			return t, true
		}
		if size > len(next) {
			return Transport{}, false
		}
		t.Protocol = next[0]
		t.At += size
	}
	return t, true
}

// DSCP is the differentiated services code point of an IP packet; 0 for any other.
func (p *Packet) DSCP() uint8 {
	switch ip := p.Head[p.Network:]; {
	case len(ip) < 2:
	case p.Type == TypeIPv4:
		return ip[1] >> 2
	case p.Type == TypeIPv6:
		return ip[0]&0xF<<2 | ip[1]>>6
	}
	return 0
}

// SetDSCP changes the code point of an IP packet, and keeps its ECN bits.
func (p *Packet) SetDSCP(dscp uint8) {
	switch ip := p.Head[p.Network:]; {
	case p.Type == TypeIPv4 && len(ip) >= IPv4Size:
		before := binary.BigEndian.Uint16(ip)
		ip[1] = dscp<<2 | ip[1]&3
		// RFC 1624, equation 3.
		sum := uint32(^binary.BigEndian.Uint16(ip[10:])) + uint32(^before) + uint32(binary.BigEndian.Uint16(ip))
		sum = sum>>16 + sum&0xFFFF
		binary.BigEndian.PutUint16(ip[10:], ^uint16(sum>>16+sum))
	case p.Type == TypeIPv6 && len(ip) >= IPv6Size:
		ip[0] = ip[0]&0xF0 | dscp>>2
		ip[1] = dscp<<6 | ip[1]&0x3F
	}
}
