package net

import (
	"encoding/binary"

	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
)

// header is struct virtio_net_hdr, which comes before each frame.
type header [headerSize]byte

const headerSize = 12

// Fields of the header.
const (
	hdrFlags       = 0
	hdrGSOType     = 1
	hdrLen         = 2
	hdrGSOSize     = 4
	hdrCsumStart   = 6
	hdrCsumOffset  = 8
	hdrBufferCount = 10
)

// Flags, and kinds of segmentation.
const (
	needsChecksum = 1 << 0
	dataValid     = 1 << 1

	gsoTCP4 = 1
	gsoTCP6 = 4
)

func (h *header) get(field int) uint16    { return binary.LittleEndian.Uint16(h[field:]) }
func (h *header) set(field int, v uint16) { binary.LittleEndian.PutUint16(h[field:], v) }

// write says in a header of zeros what a frame leaves to the device.
func (h *header) write(o *ether.Offload) {
	h[hdrFlags] = needsChecksum
	h.set(hdrCsumStart, o.CsumStart)
	h.set(hdrCsumOffset, o.CsumOffset)
	if o.Segment == ether.Whole {
		return
	}
	h[hdrGSOType] = gsoTCP4
	if o.Segment == ether.TCP6 {
		h[hdrGSOType] = gsoTCP6
	}
	h.set(hdrLen, o.HeaderLen)
	h.set(hdrGSOSize, o.SegmentSize)
}

// read gives a received frame its offload words.
func (h *header) read(f *ether.Frame) {
	f.Valid = h[hdrFlags]&dataValid != 0
	if h[hdrFlags]&needsChecksum != 0 {
		f.Checksum, f.CsumStart, f.CsumOffset = true, h.get(hdrCsumStart), h.get(hdrCsumOffset)
	}
	var kind ether.Segmentation
	switch h[hdrGSOType] {
	case gsoTCP4:
		kind = ether.TCP4
	case gsoTCP6:
		kind = ether.TCP6
	default:
		return
	}
	if f.Valid && !f.Checksum {
		undoChecksum(f)
	}
	f.Segment, f.HeaderLen, f.SegmentSize = kind, h.get(hdrLen), h.get(hdrGSOSize)
}

// undoChecksum puts the sum of the pseudo-header into a TCP frame, so that it can be cut again.
// Segments that a NIC behind the device has checked and joined come without it.
func undoChecksum(f *ether.Frame) {
	const csumOffset = 16
	var p packet.Packet
	if p.Open(f) != nil {
		return
	}
	t, ok := p.Transport()
	head := f.Pieces[0]
	if !ok || t.Protocol != packet.ProtocolTCP || len(head) < t.At+packet.TCPSize {
		return
	}
	addresses := head[p.Network+12 : p.Network+packet.IPv4Size]
	if p.Type == packet.TypeIPv6 {
		addresses = head[p.Network+8 : p.Network+packet.IPv6Size]
	}
	sum := offload.Sum(uint16(f.Len-t.At), addresses, []byte{0, packet.ProtocolTCP})
	binary.BigEndian.PutUint16(head[t.At+csumOffset:], sum)
	f.Checksum, f.CsumStart, f.CsumOffset = true, uint16(t.At), csumOffset
}
