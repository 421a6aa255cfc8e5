package stack

import (
	"encoding/binary"
	"net/netip"

	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/checksum"
	"gvisor.dev/gvisor/pkg/tcpip/header"

	"ringo/network/ether"
	"ringo/network/packet"
)

// verdict is what becomes of a frame that has come in.
type verdict int

const (
	admitted verdict = iota
	malformed
	notCarried
	forDHCP // an answer to the DHCP client, which is outside netstack
)

const (
	protocolICMP    = 1
	protocolIGMP    = 2
	dhcpClientPort  = 68
	hopByHop        = 0
	tcpFin, tcpSyn  = 1, 2
	tcpRst          = 4
	moreOrOffset    = 0x3FFF // of an IPv4 header: the packet is a fragment
	optionEnd       = 0
	optionNothing   = 1
	loopbackNetwork = 127
)

// ipPacket is what the checks of the transport need to know of an IP packet.
type ipPacket struct {
	from, to netip.Addr
	protocol uint8
	payload  []byte
	sound    bool // the transport's checksum is vouched for
}

// admit says whether netstack gets a frame. It takes nothing that a node has no use
// for: no fragments, no IP options and extension headers but the router alert of
// multicast queries, and of transports TCP, UDP and ICMP.
func admit(f []byte, mac ether.MAC, sound bool) (tcpip.NetworkProtocolNumber, verdict) {
	if len(f) < packet.HeaderSize {
		return 0, malformed
	}
	if to := ether.MAC(f[:6]); to != mac && !to.IsGroup() || ether.MAC(f[6:12]).IsGroup() {
		return 0, notCarried
	}
	kind := binary.BigEndian.Uint16(f[12:])
	b := f[packet.HeaderSize:]
	switch kind {
	case packet.TypeARP:
		return header.ARPProtocolNumber, admitARP(b)
	case packet.TypeIPv4:
		return header.IPv4ProtocolNumber, admitIPv4(b, sound)
	case packet.TypeIPv6:
		return header.IPv6ProtocolNumber, admitIPv6(b, sound)
	}
	return 0, notCarried
}

func admitARP(b []byte) verdict {
	if len(b) < header.ARPSize || !header.ARP(b).IsValid() {
		return malformed
	}
	return admitted
}

func admitIPv4(b []byte, sound bool) verdict {
	if len(b) < header.IPv4MinimumSize || b[0]>>4 != 4 {
		return malformed
	}
	ip := header.IPv4(b)
	size, total := int(ip.HeaderLength()), int(ip.TotalLength())
	if size < header.IPv4MinimumSize || size > total || total > len(b) || checksum.Checksum(b[:size], 0) != 0xFFFF {
		return malformed
	}
	if binary.BigEndian.Uint16(b[6:])&moreOrOffset != 0 || size > header.IPv4MinimumSize && ip.Protocol() != protocolIGMP {
		return notCarried
	}
	if b[12] == loopbackNetwork || b[16] == loopbackNetwork {
		return notCarried
	}
	p := ipPacket{ip.SourceAddress(), ip.DestinationAddress(), ip.Protocol(), b[size:total], sound}
	switch p.protocol {
	case protocolICMP, protocolIGMP:
		return admitted // netstack checks them, and answers few
	}
	return p.transport()
}

func admitIPv6(b []byte, sound bool) verdict {
	if len(b) < header.IPv6MinimumSize || b[0]>>4 != 6 {
		return malformed
	}
	ip := header.IPv6(b)
	end := header.IPv6MinimumSize + int(ip.PayloadLength())
	if end > len(b) {
		return malformed
	}
	p := ipPacket{ip.SourceAddress(), ip.DestinationAddress(), ip.NextHeader(), b[header.IPv6MinimumSize:end], sound}
	if p.protocol == hopByHop {
		const size = 8 // a router alert and its padding
		if len(p.payload) < size || p.payload[0] != packet.ProtocolICMPv6 || p.payload[1] != 0 {
			return notCarried
		}
		return admitted
	}
	if p.protocol == packet.ProtocolICMPv6 {
		return admitted
	}
	return p.transport()
}

// transport checks TCP and UDP.
func (p *ipPacket) transport() verdict {
	switch p.protocol {
	case packet.ProtocolTCP:
		if !soundTCP(p.payload) || !p.summed() {
			return malformed
		}
	case packet.ProtocolUDP:
		u := p.payload
		if len(u) < packet.UDPSize || int(binary.BigEndian.Uint16(u[4:])) != len(u) {
			return malformed
		}
		if none := binary.BigEndian.Uint16(u[6:]) == 0; none && p.from.Is6() || !none && !p.summed() {
			return malformed
		}
		if binary.BigEndian.Uint16(u[2:]) == dhcpClientPort {
			return forDHCP
		}
	default:
		return notCarried
	}
	return admitted
}

// summed reports whether the checksum over the pseudo-header and the payload is right.
func (p *ipPacket) summed() bool {
	if p.sound {
		return true
	}
	s := header.PseudoHeaderChecksum(tcpip.TransportProtocolNumber(p.protocol), p.from, p.to, uint16(len(p.payload)))
	return checksum.Checksum(p.payload, s) == 0xFFFF
}

// soundTCP checks the lengths of header and options, and that the flags go together.
func soundTCP(b []byte) bool {
	if len(b) < packet.TCPSize {
		return false
	}
	size := int(b[12]>>4) * 4
	if size < packet.TCPSize || size > len(b) {
		return false
	}
	if flags := b[13]; flags&tcpSyn != 0 && flags&(tcpFin|tcpRst) != 0 || flags&0x3F == 0 {
		return false
	}
	for o := b[packet.TCPSize:size]; len(o) > 0; {
		switch {
		case o[0] == optionEnd:
			return true
		case o[0] == optionNothing:
			o = o[1:]
		case len(o) < 2 || o[1] < 2 || int(o[1]) > len(o):
			return false
		default:
			o = o[o[1]:]
		}
	}
	return true
}
