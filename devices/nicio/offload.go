package nicio

import (
	"cmp"
	"encoding/binary"

	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

var be = binary.BigEndian

// Parser opens frames that lie in one piece.
type Parser struct {
	packet.Packet
	piece [1][]byte
}

// OpenIP is false unless the frame has an IP packet.
func (p *Parser) OpenIP(frame []byte) (packet.Transport, bool) {
	p.piece[0] = frame
	if p.Open(&ether.Frame{Pieces: p.piece[:], Len: len(frame)}) != nil {
		return packet.Transport{}, false
	}
	return p.Transport()
}

// InsertChecksum sums a frame from start to last, or to its end for 0, and puts the checksum at a
// place. With seeded, what is there is part of the sum.
func InsertChecksum(frame []byte, start, at, last int, seeded bool) {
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
const IPChecksumAt, TCPChecksumAt, UDPChecksumAt = 10, 16, 6

// Segmentation converts the prototype header of TCP segmentation, which has no lengths, into the header of one large
// packet, which the link expects.
func (p *Parser) Segmentation(frame []byte, mss uint16) (o ether.Offload, ok bool) {
	t, ok := p.OpenIP(frame)
	if !ok || t.Protocol != packet.ProtocolTCP || t.At+packet.TCPSize > len(frame) || mss == 0 || len(frame)-p.Network > 0xFFFF {
		return o, false
	}
	ip, tcp := frame[p.Network:], frame[t.At:]
	o = ether.Offload{
		Checksum: true, CsumStart: uint16(t.At), CsumOffset: TCPChecksumAt,
		Segment: ether.TCP4, HeaderLen: uint16(t.At) + uint16(tcp[12]>>4)*4, SegmentSize: mss,
	}
	if p.Type == packet.TypeIPv6 {
		o.Segment = ether.TCP6
		be.PutUint16(ip[4:], uint16(len(ip)-packet.IPv6Size))
	} else {
		be.PutUint16(ip[2:], uint16(len(ip)))
		InsertChecksum(frame, p.Network, p.Network+IPChecksumAt, t.At-1, false)
	}
	be.PutUint16(tcp[TCPChecksumAt:], offload.Sum(uint16(len(tcp)), tcp[TCPChecksumAt:][:2]))
	return o, int(o.HeaderLen) <= len(frame)
}

// Checksum leaves a checksum to the link if it is that of the frame's TCP or UDP header. It inserts any other, such as that
// of a packet in a tunnel.
func (p *Parser) Checksum(frame []byte, start, at int) ether.Offload {
	t, ok := p.OpenIP(frame)
	offset := at - start
	isOwn := t.Protocol == packet.ProtocolTCP && offset == TCPChecksumAt || t.Protocol == packet.ProtocolUDP && offset == UDPChecksumAt
	if ok && isOwn && !t.Fragment && t.At == start && at+2 <= len(p.Head) {
		return ether.Offload{Checksum: true, CsumStart: uint16(start), CsumOffset: uint16(offset)}
	}
	InsertChecksum(frame, start, at, 0, true)
	return ether.Offload{}
}
