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

// An ipHeader is an IPv4 header without its options. Its fixed size spares each packet the checks of bounds.
type ipHeader = [packet.IPv4Size]byte

// ipHeader returns the header of a packet that isPlain.
func (pc *packetContext) ipHeader() *ipHeader { return (*ipHeader)(pc.packet.Head[atIP:atTransport]) }

// delta is what a change adds to a ones' complement sum.
type delta uint32

// set16 changes a word of a header, and returns the change of the checksum.
func set16(field []byte, v uint16) delta {
	old := be.Uint16(field)
	be.PutUint16(field, v)
	return delta(^old) + delta(v)
}

func set32(field *[4]byte, v addr) delta {
	old := ^addrAt(field[:])
	be.PutUint32(field[:], uint32(v))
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
func setAddress(ip *ipHeader, s side, a addr) delta {
	field := (*[4]byte)(ip[12:])
	if s == destination {
		field = (*[4]byte)(ip[16:])
	}
	d := set32(field, a)
	d.adjust(ip[10:])
	return d
}

// setEndpoint changes an address and its port, or the identifier of an ICMP query. transport has at least 8 bytes.
// With partial, its checksum covers only the pseudo-header.
func setEndpoint(ip *ipHeader, transport []byte, s side, k *conntrack.Tuple, partial bool) {
	first := (*[8]byte)(transport)
	pseudo := setAddress(ip, s, addrOf(k.Local))
	if ip[9] == conntrack.ProtocolICMP {
		set16(first[4:], k.LocalPort).adjustTransport(first[2:])
		return
	}
	port := (*[2]byte)(first[0:])
	if s == destination {
		port = (*[2]byte)(first[2:])
	}
	all := pseudo + set16(port[:], k.LocalPort)
	sum := (*[2]byte)(first[6:])
	if ip[9] != packet.ProtocolUDP {
		if len(transport) < 18 { // the quote in an ICMP error may end before the checksum
			return
		}
		sum = (*[2]byte)(transport[16:18])
	}
	if partial {
		be.PutUint16(sum[:], (pseudo + delta(be.Uint16(sum[:]))).fold())
	} else if ip[9] == packet.ProtocolTCP || be.Uint16(sum[:]) != 0 {
		all.adjustTransport(sum[:])
	}
}

// translate replaces the packet's source or destination by the local end of a tuple. In an ICMP error it also
// translates the quoted packet. mtu is the smaller MTU of the two links.
func (pc *packetContext) translate(s side, k *conntrack.Tuple, mtu int) {
	if pc.headers.Kind == conntrack.Error {
		pc.translateError(s, k)
		return
	}
	p := &pc.packet
	setEndpoint(pc.ipHeader(), p.Head[atTransport:], s, k, p.Checksum)
	if pc.headers.Flags&conntrack.SYN != 0 {
		clampMSS(p.Head[atTransport:], uint16(mtu-packet.IPv4Size-packet.TCPSize), p.Checksum)
	}
}

// translateError translates an ICMP error. The packet that it quotes went the other way, and may have options.
func (pc *packetContext) translateError(s side, k *conntrack.Tuple) {
	setAddress(pc.ipHeader(), s, addrOf(k.Local))
	ip := pc.packet.Head[atIP:]
	icmp := ip[packet.IPv4Size:min(len(ip), int(be.Uint16(ip[2:])))]
	quote := icmp[icmpSize:]
	before := offload.Sum(0, quote)
	setEndpoint((*ipHeader)(quote), quote[int(quote[0]&0xF)*4:], s^1, k, false)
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
	ip := pc.ipHeader()
	d := set16(ip[8:], be.Uint16(ip[8:])-0x100)
	if ip[1] >= networkControl {
		d += set16(ip[:], be.Uint16(ip[:])&(0xFF00|ecn))
	}
	d.adjust(ip[10:])
}

// setID changes the identification of the packet's datagram.
func (pc *packetContext) setID(id uint16) {
	ip := pc.ipHeader()
	set16(ip[4:], id).adjust(ip[10:])
}
