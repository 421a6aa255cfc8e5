package offload

import (
	"encoding/binary"

	"ringo/network/ether"
	"ringo/network/packet"
)

// Flags of TCP that do not stand in every segment.
const (
	tcpFIN = 1 << 0
	tcpPSH = 1 << 3
	tcpCWR = 1 << 7
)

// segment is one piece of a packet that is cut.
type segment struct {
	index int
	size  int // of its payload
	last  bool
}

// cut makes frames of SegmentSize bytes of payload each, the last one of what is
// left.
func (b *Batch) cut(p *packet.Packet) {
	load := behind(p, int(p.HeaderLen))
	left := p.Len - int(p.HeaderLen)
	for i := 0; left > 0; i++ {
		s := segment{index: i, size: min(left, int(p.SegmentSize))}
		left -= s.size
		s.last = left == 0
		f := b.put(p.Head[:p.HeaderLen], &load, s.size)
		s.network(p, f.Pieces[0][:p.HeaderLen])
		s.transport(p, f.Pieces[0][:p.HeaderLen])
		f.Offload, f.Flow = ether.Offload{Checksum: true, CsumStart: p.CsumStart, CsumOffset: p.CsumOffset}, p.Flow
		b.finish(f)
	}
}

// network makes the IP header that of the segment.
func (s segment) network(p *packet.Packet, head []byte) {
	ip := head[p.Network:]
	length := len(ip) + s.size
	if p.Type == packet.TypeIPv6 {
		put16(ip[4:], uint16(length-packet.IPv6Size))
		return
	}
	put16(ip[2:], uint16(length))
	put16(ip[4:], get16(ip[4:])+uint16(s.index))
	put16(ip[10:], 0)
	var c sum
	c.add(ip[:int(p.CsumStart)-p.Network])
	put16(ip[10:], ^c.total())
}

// transport makes the TCP or UDP header that of the segment. The checksum's field
// holds the sum of the pseudo-header, in which only the length changes.
func (s segment) transport(p *packet.Packet, head []byte) {
	header := head[p.CsumStart:]
	var c sum
	field := header[p.CsumOffset:]
	c.add(field[:2])
	c.word(^uint16(p.Len - int(p.CsumStart)))
	c.word(uint16(len(header) + s.size))
	put16(field, c.total())
	if p.Segment == ether.UDP {
		put16(header[4:], uint16(len(header)+s.size))
		return
	}
	sequence := binary.BigEndian.Uint32(header[4:])
	binary.BigEndian.PutUint32(header[4:], sequence+uint32(s.index)*uint32(p.SegmentSize))
	if !s.last {
		header[13] &^= tcpFIN | tcpPSH
	}
	if s.index > 0 {
		header[13] &^= tcpCWR
	}
}

func get16(b []byte) uint16    { return binary.BigEndian.Uint16(b) }
func put16(b []byte, v uint16) { binary.BigEndian.PutUint16(b, v) }
