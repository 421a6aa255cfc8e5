package conntrack

import "ringo/network/packet"

// Extension headers of IPv6.
const (
	headerHopByHop    = 0
	headerRouting     = 43
	headerFragment    = 44
	headerAuth        = 51
	headerDestination = 60
	headerMobility    = 135
	headerHIP         = 139
	headerShim6       = 140
)

// Options of IPv4.
const (
	optionEnd         = 0
	optionNothing     = 1
	optionLooseRoute  = 131
	optionStrictRoute = 137
)

// ipv4 parses the IPv4 header of a packet that travels in the direction d. It returns the lengths of the header and of
// the whole packet. The header's length is 0 if it is invalid.
func (h *Headers) ipv4(ip []byte, d Direction) (header, total int) {
	if len(ip) < packet.IPv4Size || ip[0]>>4 != 4 {
		return 0, 0
	}
	header = int(ip[0]&0xF) * 4
	if header != packet.IPv4Size && (header < packet.IPv4Size || header > len(ip) || !plainOptions(ip[packet.IPv4Size:header])) {
		return 0, 0
	}
	h.setAddresses(d, addr4(ip[12:]), addr4(ip[16:]))
	h.HopLimit, h.Protocol = ip[8], ip[9]
	if fragment := be.Uint16(ip[6:]); fragment&0x3FFF != 0 {
		h.Fragment, h.ID, h.Offset = true, uint32(be.Uint16(ip[4:])), int(fragment&0x1FFF)*8
	}
	return header, int(be.Uint16(ip[2:]))
}

// plainOptions reports whether options are well-formed and have no source route, which hides the
// real destination.
func plainOptions(b []byte) bool {
	for len(b) > 0 && b[0] != optionEnd {
		size := 1
		if b[0] != optionNothing {
			if len(b) < 2 || b[1] < 2 || int(b[1]) > len(b) || b[0] == optionLooseRoute || b[0] == optionStrictRoute {
				return false
			}
			size = int(b[1])
		}
		b = b[size:]
	}
	return true
}

// ipv6 parses the IPv6 header and the extension headers, and returns the same lengths as ipv4. For a first fragment it
// sets End to the length of the extension headers that belong to the fragment's data.
func (h *Headers) ipv6(ip []byte, d Direction) (header, total int) {
	if len(ip) < packet.IPv6Size || ip[0]>>4 != 6 {
		return 0, 0
	}
	h.setAddresses(d, addr6(ip[8:]), addr6(ip[24:]))
	h.IPv6, h.Protocol, h.HopLimit = true, ip[6], ip[7]
	header, total = packet.IPv6Size, packet.IPv6Size+int(be.Uint16(ip[4:]))
	for h.Offset == 0 && isExtension(h.Protocol) {
		b := ip[header:]
		if len(b) < 8 {
			return 0, 0
		}
		size := 8 + int(b[1])*8
		switch {
		case h.Protocol == headerAuth:
			size = 8 + int(b[1])*4
		case h.Protocol == headerRouting && b[3] != 0, h.Protocol == headerFragment && h.Fragment:
			return 0, 0 // further destinations follow, or a fragment is fragmented
		case h.Protocol == headerFragment:
			size, h.End = 8, -8
			h.Fragment, h.ID, h.Offset = true, be.Uint32(b[4:]), int(be.Uint16(b[2:])&^7)
		}
		if size > len(b) {
			return 0, 0
		}
		if h.Fragment {
			h.End += size
		}
		h.Protocol, header = b[0], header+size
	}
	return header, total
}

func isExtension(next uint8) bool {
	switch next {
	case headerHopByHop, headerRouting, headerFragment, headerAuth, headerDestination, headerMobility, headerHIP, headerShim6:
		return true
	}
	return false
}
