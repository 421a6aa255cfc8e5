package nat

import (
	"math/bits"

	"ringo/network/conntrack"
	"ringo/network/offload"
	"ringo/network/packet"
)

// side is the source or the destination of a packet.
type side int

const (
	source side = iota
	destination
)

// delta is what a change adds to a ones' complement sum.
type delta uint32

// set16 changes a word of a header, and returns the change of the checksum.
func set16(field []byte, v uint16) delta {
	old := be.Uint16(field)
	be.PutUint16(field, v)
	return delta(^old) + delta(v)
}

func set32(field []byte, v addr) delta {
	old := ^addrAt(field)
	be.PutUint32(field, uint32(v))
	return delta(old>>16 + old&0xFFFF + v>>16 + v&0xFFFF)
}

func (d delta) fold() uint16 {
	d = d>>16 + d&0xFFFF
	return uint16(d>>16 + d)
}

// adjust applies the change to a checksum field. It does not recompute the checksum, so a wrong one stays wrong.
func (d delta) adjust(field []byte) { be.PutUint16(field, ^(d + delta(^be.Uint16(field))).fold()) }

// adjustTransport applies the change to a transport checksum. It never writes 0, which in UDP means that there is no
// checksum.
func (d delta) adjustTransport(field []byte) {
	d.adjust(field)
	if be.Uint16(field) == 0 {
		be.PutUint16(field, 0xFFFF)
	}
}

// setChecksum computes the checksum of b, and stores it at an offset in b.
func setChecksum(b []byte, at int) {
	be.PutUint16(b[at:], 0)
	be.PutUint16(b[at:], ^offload.Sum(0, b))
}

// setAddress changes an address of an IP header.
func setAddress(ip []byte, s side, a addr) delta {
	d := set32(ip[12+4*s:], a)
	d.adjust(ip[10:])
	return d
}

// setEndpoint changes an address and its port, or the identifier of an ICMP query. ip has at least 8 bytes
// behind its header. With partial, the transport's checksum covers only the pseudo-header.
func setEndpoint(ip []byte, s side, a addr, port uint16, partial bool) {
	pseudo, transport := setAddress(ip, s, a), ip[int(ip[0]&0xF)*4:]
	if ip[9] == conntrack.ProtocolICMP {
		set16(transport[4:], port).adjustTransport(transport[2:])
		return
	}
	all, at := pseudo+set16(transport[2*s:], port), 16
	if ip[9] == packet.ProtocolUDP {
		at = 6
	}
	if len(transport) < at+2 { // the quote in an ICMP error may end before the checksum
		return
	}
	field := transport[at:]
	if partial {
		be.PutUint16(field, (pseudo + delta(be.Uint16(field))).fold())
	} else if ip[9] == packet.ProtocolTCP || be.Uint16(field) != 0 {
		all.adjustTransport(field)
	}
}

// translate replaces the packet's source or destination by the local end of a tuple. In an ICMP error it also
// translates the quoted packet. mtu is the smaller MTU of the two links.
func (pc *packetContext) translate(s side, k *conntrack.Tuple, mtu int) {
	p, a := &pc.packet, addrOf(k.Local)
	ip := p.Head[atIP:]
	if pc.headers.Kind != conntrack.Error {
		setEndpoint(ip, s, a, k.LocalPort, p.Checksum)
		if pc.headers.Flags&conntrack.SYN != 0 {
			clampMSS(ip[packet.IPv4Size:], uint16(mtu-packet.IPv4Size-packet.TCPSize), p.Checksum)
		}
		return
	}
	setAddress(ip, s, a)
	icmp := ip[packet.IPv4Size:min(len(ip), int(be.Uint16(ip[2:])))]
	quote := icmp[icmpSize:]
	before := offload.Sum(0, quote)
	setEndpoint(quote, s^1, a, k.LocalPort, false)
	(delta(^before) + delta(offload.Sum(0, quote))).adjustTransport(icmp[2:])
}

// clampMSS lowers the maximum segment size of a SYN.
func clampMSS(tcp []byte, limit uint16, partial bool) {
	const end, nothing, mss = 0, 1, 2
	header := tcp[:min(len(tcp), int(tcp[12]>>4)*4)]
	for at := packet.TCPSize; at+4 <= len(header) && header[at] != end; {
		switch size := int(header[at+1]); {
		case header[at] == nothing:
			at++
		case header[at] != mss || size != 4:
			at += max(size, 2)
		case be.Uint16(header[at+2:]) <= limit:
			return
		default:
			d := set16(header[at+2:], limit).fold()
			if at%2 != 0 {
				d = bits.ReverseBytes16(d)
			}
			if !partial {
				delta(d).adjustTransport(tcp[16:])
			}
			return
		}
	}
}

// countHop decrements the TTL. It also clears any DSCP from CS6 on, since switches recognize the node's heartbeats by
// these values.
func (pc *packetContext) countHop() {
	const networkControl, ecn = 48 << 2, 3
	ip := pc.packet.Head[atIP:atTransport]
	d := set16(ip[8:], be.Uint16(ip[8:])-0x100)
	if ip[1] >= networkControl {
		d += set16(ip, be.Uint16(ip)&(0xFF00|ecn))
	}
	d.adjust(ip[10:])
}

// setID changes the identification of the packet's datagram.
func (pc *packetContext) setID(id uint16) {
	ip := pc.packet.Head[atIP:]
	set16(ip[4:], id).adjust(ip[10:])
}
