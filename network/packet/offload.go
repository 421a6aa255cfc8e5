package packet

import "ringo/network/ether"

// checkOffload holds what the sender has left undone to the frame, so that
// whoever does it, here or in a guest, can rely on it.
func (p *Packet) checkOffload() error {
	if !p.Checksum {
		if p.Segment != ether.Whole {
			return ErrMalformed // the checksum of a piece cannot be what it was
		}
		p.Offload = ether.Offload{Valid: p.Valid}
		return nil
	}
	t, ok := p.Transport()
	if !ok || t.Fragment || !p.sumsUp(t) {
		return ErrMalformed
	}
	if p.Segment != ether.Whole {
		return p.checkSegment(t)
	}
	p.HeaderLen, p.SegmentSize = 0, 0
	return nil
}

// sumsUp reports whether the checksum to compute lies in the TCP or UDP header. Written anywhere else, it could change
// a field that was already checked, such as an address.
func (p *Packet) sumsUp(t Transport) bool {
	if t.At != int(p.CsumStart) || t.At+int(p.CsumOffset)+2 > len(p.Head) {
		return false
	}
	return t.Protocol == ProtocolTCP && p.CsumOffset == 16 || t.Protocol == ProtocolUDP && p.CsumOffset == 6
}

func (p *Packet) checkSegment(t Transport) error {
	size, ok := p.transportSize(t)
	if !ok || t.At+size > len(p.Head) || p.SegmentSize == 0 {
		return ErrMalformed
	}
	header := t.At + size
	switch payload := p.Len - header; {
	case payload <= int(p.SegmentSize):
		p.Segment, p.HeaderLen, p.SegmentSize = ether.Whole, 0, 0
	case payload > int(p.SegmentSize)*MaxSegments:
		return ErrMalformed
	default:
		p.HeaderLen = uint16(header)
	}
	return nil
}

// transportSize is the length of the TCP or UDP header, if it is the one that the
// way of cutting calls for.
func (p *Packet) transportSize(t Transport) (int, bool) {
	switch {
	case p.Segment == ether.UDP:
		return UDPSize, t.Protocol == ProtocolUDP
	case t.Protocol != ProtocolTCP:
		return 0, false
	case p.Segment == ether.TCP4 && p.Type == TypeIPv4, p.Segment == ether.TCP6 && p.Type == TypeIPv6:
		size := int(p.Head[t.At+12]>>4) * 4
		return size, size >= TCPSize
	}
	return 0, false
}
