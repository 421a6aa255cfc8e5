package conntrack

import "ringo/network/packet"

// ProtocolICMP is the protocol number of ICMP for IPv4.
const ProtocolICMP = 1

// Types of ICMP's requests.
const (
	Echo      = 8
	Timestamp = 13
	Echo6     = 128
)

const icmpSize = 8

// icmpType classifies an ICMP type. For a request or a reply it also returns the type of the request.
func icmpType(ipv6 bool, t uint8) (kind Kind, request uint8) {
	switch {
	case ipv6 && t == Echo6, !ipv6 && (t == Echo || t == Timestamp):
		return Opening, t
	case ipv6 && t == Echo6+1, !ipv6 && t == Timestamp+1:
		return Answer, t - 1
	case !ipv6 && t == 0:
		return Answer, Echo
	case ipv6 && t >= 1 && t <= 4, !ipv6 && (t == 3 || t == 11 || t == 12):
		return Error, 0
	}
	return Untracked, 0
}

// icmp reads a message of ICMP or ICMPv6.
func (h *Headers) icmp(b []byte) Kind {
	kind := h.icmpPorts(b, h.Direction)
	if kind != Error {
		return kind
	}
	if h.Fragment || !h.quoted(b[icmpSize:]) {
		return Invalid
	}
	return Error
}

// icmpPorts sets the tuple's ports from an ICMP message that travels in the direction d.
func (h *Headers) icmpPorts(b []byte, d Direction) Kind {
	if len(b) < icmpSize || h.IPv6 != (h.Protocol == packet.ProtocolICMPv6) {
		return Invalid
	}
	kind, request := icmpType(h.IPv6, b[0])
	id := be.Uint16(b[4:])
	switch kind {
	case Opening:
		h.setPorts(d, id, uint16(request))
	case Answer:
		h.setPorts(d, uint16(request), id)
	default:
		h.setPorts(d, 0, uint16(b[0]))
	}
	return kind
}

// quoted sets the Tuple from the packet that an ICMP error quotes, and reports whether the quote is valid. The quoted
// packet travelled the other way, and the error must be addressed to its sender.
func (h *Headers) quoted(ip []byte) bool {
	var q Headers
	back, header := h.Direction^1, 0
	if h.IPv6 {
		header, _ = q.ipv6(ip, back)
	} else {
		header, _ = q.ipv4(ip, back)
	}
	if header == 0 || q.Offset != 0 || len(ip) < header+icmpSize || q.Source(back) != h.Source(back) {
		return false
	}
	b := ip[header:]
	switch q.Protocol {
	case packet.ProtocolTCP, packet.ProtocolUDP:
		q.setPorts(back, be.Uint16(b), be.Uint16(b[2:]))
	case ProtocolICMP, packet.ProtocolICMPv6:
		if kind := q.icmpPorts(b, back); kind != Opening && kind != Answer {
			return false
		}
	}
	q.VLAN = h.VLAN
	h.Tuple = q.Tuple
	return true
}
