package offload

import (
	"encoding/binary"

	"ringo/network/ether"
	"ringo/network/packet"
)

// TCP flags that belong only to the first or the last segment.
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

// cutter has the sums of the header words that all segments of a packet share (RFC 1624).
type cutter struct {
	*packet.Packet
	ipSum, pseudoSum, transportSum uint64
}

func newCutter(p *packet.Packet) cutter {
	header := p.Head[p.CsumStart:p.HeaderLen]
	// The checksum's field holds the sum of the pseudo-header, in which only the length changes.
	c := cutter{Packet: p, pseudoSum: uint64(get16(header[p.CsumOffset:])) + uint64(^uint16(p.Len-int(p.CsumStart)))}
	if p.Type != packet.TypeIPv6 {
		c.ipSum = sumWithout(p.Head[p.Network:p.CsumStart], 2, 4, 10)
	}
	if p.Segment == ether.UDP {
		c.transportSum = sumWithout(header, 4, p.CsumOffset)
	} else {
		c.transportSum = sumWithout(header, 4, 6, 12, p.CsumOffset)
	}
	return c
}

// sumWithout returns the sum of a header without the words at the given offsets.
func sumWithout(header []byte, offsets ...uint16) uint64 {
	total := swapped(fold(plainSum(header)))
	for _, at := range offsets {
		total += uint64(^get16(header[at:]))
	}
	return total
}

// cut splits a packet into frames with SegmentSize bytes of payload each. The last frame has the rest.
func (b *Batch) cut(p *packet.Packet) {
	c, load := newCutter(p), behind(p, int(p.HeaderLen))
	left := p.Len - int(p.HeaderLen)
	for i := 0; left > 0; i++ {
		s := segment{index: i, size: min(left, int(p.SegmentSize))}
		left -= s.size
		s.last = left == 0
		f := b.put(p.Head[:p.HeaderLen], &load, s.size)
		f.Flow = p.Flow
		head := f.Pieces[0]
		header := head[p.CsumStart:p.HeaderLen]
		c.network(s, head[p.Network:p.HeaderLen])
		pseudo, own := c.pseudoSum+uint64(len(header)+s.size), c.transport(s, header)
		if b.takes.Checksum {
			f.Offload = ether.Offload{Checksum: true, CsumStart: p.CsumStart, CsumOffset: p.CsumOffset}
			put16(header[p.CsumOffset:], fold(pseudo))
			continue
		}
		total := sum{value: (pseudo + own) << 8} // the shift swaps the bytes of a ones' complement sum
		if first := head[p.HeaderLen:]; len(first) > 0 {
			total.add(first)
		}
		for _, piece := range f.Pieces[1:] {
			total.add(piece)
		}
		put16(header[p.CsumOffset:], total.checksum())
	}
}

// network updates a copy of the IP header for one segment.
func (c *cutter) network(s segment, ip []byte) {
	length := uint16(len(ip) + s.size)
	if c.Type == packet.TypeIPv6 {
		put16(ip[4:], length-packet.IPv6Size)
		return
	}
	h := (*[ipv4Size]byte)(ip)
	id := get16(h[4:]) + uint16(s.index)
	put16(h[2:], length)
	put16(h[4:], id)
	put16(h[10:], ^fold(c.ipSum+uint64(length)+uint64(id)))
}

// transport updates a copy of the TCP or UDP header for one segment. It returns the header's sum without the checksum
// field.
func (c *cutter) transport(s segment, header []byte) uint64 {
	if c.Segment == ether.UDP {
		length := uint16(len(header) + s.size)
		put16(header[4:], length)
		return c.transportSum + uint64(length)
	}
	h := (*[packet.TCPSize]byte)(header)
	sequence := binary.BigEndian.Uint32(h[4:]) + uint32(s.index)*uint32(c.SegmentSize)
	binary.BigEndian.PutUint32(h[4:], sequence)
	if !s.last {
		h[13] &^= tcpFIN | tcpPSH
	}
	if s.index > 0 {
		h[13] &^= tcpCWR
	}
	return c.transportSum + uint64(sequence) + uint64(get16(h[12:]))
}

func get16(b []byte) uint16    { return binary.BigEndian.Uint16(b) }
func put16(b []byte, v uint16) { binary.BigEndian.PutUint16(b, v) }
