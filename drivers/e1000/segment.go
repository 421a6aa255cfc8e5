package e1000

import (
	"encoding/binary"
	"sync"

	"ringo/drivers/nicio"
	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

// Fields of IP headers.
const (
	ipv4Length   = 2
	ipv4Checksum = 10
	ipv6Length   = 4
)

// minSegment is the smallest MSS that a card is given. The 82540EM can overrun its FIFO if a
// descriptor has more than four segments.
const minSegment = maxData / 4

// large is what a frame with segmentation needs on its way into a ring.
type large struct {
	packet packet.Packet
	batch  offload.Batch
}

var larges = sync.Pool{New: func() any { return new(large) }}

// putLarge has the card cut a frame, or does that itself where the card cannot.
func (s *sender) putLarge(f *ether.Frame) bool {
	l := larges.Get().(*large)
	defer larges.Put(l)
	p := &l.packet
	if p.Open(f) != nil || p.Largest() > nicio.MaxMTU {
		return true
	}
	if !s.card.cuts(p) {
		l.batch.Begin(uncut{s})
		_ = l.batch.Add(p) // it is not too large
		return l.batch.End().Frames > 0
	}
	flags := s.card.tse | txTXSM
	if p.Segment == ether.TCP4 {
		flags |= txIXSM
	}
	frame := s.write(f, s.card.segments(p), flags, int(p.HeaderLen))
	if frame != nil {
		makePrototype(frame, p)
	}
	return frame != nil
}

// cuts reports whether the card is trusted with cutting a packet.
func (c *card) cuts(p *packet.Packet) bool {
	extended := p.Segment == ether.TCP6 && int(p.CsumStart) != p.Network+packet.IPv6Size
	return p.Segment != ether.Whole && p.SegmentSize >= minSegment && !extended && !c.slow.Load()
}

// makePrototype takes all lengths out of a frame's headers, because the card adds each segment's own.
func makePrototype(frame []byte, p *packet.Packet) {
	ip := frame[p.Network:]
	if p.Segment == ether.TCP4 {
		binary.BigEndian.PutUint16(ip[ipv4Length:], 0)
		binary.BigEndian.PutUint16(ip[ipv4Checksum:], 0)
	} else {
		binary.BigEndian.PutUint16(ip[ipv6Length:], 0)
	}
	sum := frame[p.CsumStart+p.CsumOffset:][:2]
	binary.BigEndian.PutUint16(sum, offload.Sum(^uint16(p.Len-int(p.CsumStart)), sum))
}

// uncut is a ring as a port without segmentation.
type uncut struct{ *sender }

// Features implements ether.Port.
func (uncut) Features() ether.Features { return ether.Features{Checksum: true, MTU: nicio.MaxMTU} }

// Send implements ether.Port.
func (u uncut) Send(batch []ether.Frame) int { return u.Put(batch) }
