package e1000e

import (
	"cmp"

	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

// checkIP and checkTransport are bits of RXCSUM.
const checkIP, checkTransport = 1 << 8, 1 << 9

// parser opens frames that lie in one piece.
type parser struct {
	packet.Packet
	piece [1][]byte
}

// open is false unless the frame has an IP packet.
func (p *parser) open(frame []byte) (packet.Transport, bool) {
	p.piece[0] = frame
	if p.Open(&ether.Frame{Pieces: p.piece[:], Len: len(frame)}) != nil {
		return packet.Transport{}, false
	}
	return p.Transport()
}

// verify returns the status bits for the checksums of a received frame (section 7.1.10 "Receive
// Packet Checksum Off Loading").
func (p *parser) verify(frame []byte, control uint32) (status uint32) {
	t, ok := p.open(frame)
	if !ok {
		return 0
	}
	ip := frame[p.Network:]
	end, addresses := p.Network+int(be.Uint16(ip[2:])), ip[12:packet.IPv4Size]
	if p.Type == packet.TypeIPv6 {
		if t.At != p.Network+packet.IPv6Size {
			return 0 // an extension header may hold the addresses that count
		}
		end, addresses = t.At+int(be.Uint16(ip[4:])), ip[8:packet.IPv6Size]
	} else if control&checkIP != 0 {
		status = rxIPChecked
		if offload.Sum(0, frame[p.Network:t.At]) != 0xFFFF {
			status |= rxIPError
		}
	}
	size := end - t.At
	switch {
	case control&checkTransport == 0 || t.Fragment || end > len(frame):
		return status
	case t.Protocol == packet.ProtocolTCP && size >= packet.TCPSize:
		status |= rxTransportChecked
	case t.Protocol == packet.ProtocolUDP && size >= packet.UDPSize && be.Uint16(frame[t.At+udpChecksumAt:]) != 0:
		status |= rxTransportChecked | rxUDPChecked
	default:
		return status
	}
	if offload.Sum(uint16(size), addresses, []byte{0, t.Protocol}, frame[t.At:end]) != 0xFFFF {
		status |= rxTransportError
	}
	return status
}

// insertChecksum sums a frame from start to last, or to its end for 0, and puts the checksum at a
// place. With seeded, what is there is part of the sum.
func insertChecksum(frame []byte, start, at, last int, seeded bool) {
	end := len(frame)
	if last != 0 {
		end = min(end, last+1)
	}
	if start >= end || at+2 > len(frame) {
		return
	}
	if !seeded {
		be.PutUint16(frame[at:], 0)
	}
	sum := ^offload.Sum(0, frame[start:end])
	if seeded {
		sum = cmp.Or(sum, 0xFFFF) // in UDP, 0 says that there is none
	}
	be.PutUint16(frame[at:], sum)
}

// Where the headers have their checksums.
const ipChecksumAt, tcpChecksumAt, udpChecksumAt = 10, 16, 6

// checksumContext has the offsets of the checksums that a frame has.
func (p *parser) checksumContext(frame []byte) (c offloadContext) {
	t, ok := p.open(frame)
	if !ok {
		return c
	}
	if p.Type == packet.TypeIPv4 {
		c.ip = uint32(p.Network | (p.Network+ipChecksumAt)<<8 | (t.At-1)<<16)
	}
	switch {
	case t.Fragment:
	case t.Protocol == packet.ProtocolTCP:
		c.transport = uint32(t.At | (t.At+tcpChecksumAt)<<8)
	case t.Protocol == packet.ProtocolUDP:
		c.transport = uint32(t.At | (t.At+udpChecksumAt)<<8)
	}
	return c
}

// segmentation converts the prototype header of TCP segmentation, which has no lengths, into the header of one large
// packet, which the link expects (section 7.3 "TCP Segmentation").
func (p *parser) segmentation(frame []byte, mss uint16) (o ether.Offload, ok bool) {
	t, ok := p.open(frame)
	if !ok || t.Protocol != packet.ProtocolTCP || t.At+packet.TCPSize > len(frame) || mss == 0 || len(frame)-p.Network > 0xFFFF {
		return o, false
	}
	ip, tcp := frame[p.Network:], frame[t.At:]
	o = ether.Offload{
		Checksum: true, CsumStart: uint16(t.At), CsumOffset: tcpChecksumAt,
		Segment: ether.TCP4, HeaderLen: uint16(t.At) + uint16(tcp[12]>>4)*4, SegmentSize: mss,
	}
	if p.Type == packet.TypeIPv6 {
		o.Segment = ether.TCP6
		be.PutUint16(ip[4:], uint16(len(ip)-packet.IPv6Size))
	} else {
		be.PutUint16(ip[2:], uint16(len(ip)))
		insertChecksum(frame, p.Network, p.Network+ipChecksumAt, t.At-1, false)
	}
	be.PutUint16(tcp[tcpChecksumAt:], offload.Sum(uint16(len(tcp)), tcp[tcpChecksumAt:][:2]))
	return o, int(o.HeaderLen) <= len(frame)
}
