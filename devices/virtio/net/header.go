package net

import (
	"encoding/binary"

	"ringo/network/ether"
)

// headerSize is the size of the header before each frame (section 5.1.6 "Device Operation"): flags, type
// of segmentation, length of the headers, segment size, start and offset of the checksum, number of
// buffers.
const headerSize = 12

const (
	flagNeedsChecksum = 1
	flagDataValid     = 2
)

// segmentations are the numbers of the types of segmentation.
var segmentations = [...]uint8{ether.Whole: 0, ether.TCP4: 1, ether.TCP6: 4, ether.UDP: 5}

// decode reads a driver's header into o, which is zero. It is false for what the device does not
// offer.
func decode(h *[headerSize]byte, o *ether.Offload) bool {
	o.Checksum = h[0]&flagNeedsChecksum != 0
	o.HeaderLen, o.SegmentSize = binary.LittleEndian.Uint16(h[2:]), binary.LittleEndian.Uint16(h[4:])
	o.CsumStart, o.CsumOffset = binary.LittleEndian.Uint16(h[6:]), binary.LittleEndian.Uint16(h[8:])
	switch h[1] {
	case 0:
		o.Segment = ether.Whole
		return true
	case 1:
		o.Segment = ether.TCP4
	case 4:
		o.Segment = ether.TCP6
	case 5:
		o.Segment = ether.UDP
	default:
		return false
	}
	return o.Checksum && o.SegmentSize != 0
}

// encode writes the header of a frame that spans n buffers.
func encode(h *[headerSize]byte, o *ether.Offload, n int) {
	clear(h[:])
	switch {
	case o.Checksum:
		h[0] = flagNeedsChecksum
		binary.LittleEndian.PutUint16(h[6:], o.CsumStart)
		binary.LittleEndian.PutUint16(h[8:], o.CsumOffset)
	case o.Valid:
		h[0] = flagDataValid
	}
	if o.Segment != ether.Whole {
		h[1] = segmentations[o.Segment]
		binary.LittleEndian.PutUint16(h[2:], o.HeaderLen)
		binary.LittleEndian.PutUint16(h[4:], o.SegmentSize)
	}
	binary.LittleEndian.PutUint16(h[10:], uint16(n))
}
