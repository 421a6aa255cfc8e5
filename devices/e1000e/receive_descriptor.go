package e1000e

import "ringo/memory"

// Status and errors of a receive descriptor, where the extended format has them.
const (
	rxDone             = 1 << 0
	rxEnd              = 1 << 1
	rxTagged           = 1 << 3
	rxUDPChecked       = 1 << 4
	rxTransportChecked = 1 << 5
	rxIPChecked        = 1 << 6
	rxTransportError   = 1 << 29
	rxIPError          = 1 << 30
)

const (
	rfctlExtended  = 1 << 15
	splitBuffers   = 4
	smallestBuffer = 256
	// maxReceiveDescriptors hold the longest frame in the smallest buffers.
	maxReceiveDescriptors = (maxLongFrame + fcsSize) / smallestBuffer
)

// format is the layout of receive descriptors (sections 7.1.3 to 7.1.5).
type format int

const (
	legacy format = iota
	extended
	split // its buffers are filled one after the other, as for a protocol that the chip does not know
)

// receiveLayout is what the registers say about receive descriptors.
type receiveLayout struct {
	format format
	step   int               // places in the ring that one takes
	sizes  [splitBuffers]int // of its buffers
}

func (r *registers) receiveLayout() receiveLayout {
	control, l := r[regRCTL], receiveLayout{step: 1}
	if control&rctlSplit != 0 {
		v := int(r[regPSRCTL])
		return receiveLayout{split, 2, [...]int{v & 0x7F << 7, v >> 8 & 0x3F << 10, v >> 16 & 0x3F << 10, v >> 24 & 0x3F << 10}}
	}
	if r[regRFCTL]&rfctlExtended != 0 {
		l.format = extended
	}
	switch flexible, code := int(control>>27&15), control>>16&3; {
	case flexible != 0:
		l.sizes[0] = flexible << 10
	case control&rctlLargeBuffers != 0 && code != 0:
		l.sizes[0] = 32 << 10 >> code
	default:
		l.sizes[0] = 2 << 10 >> code
	}
	return l
}

// completion is what a descriptor says besides lengths.
type completion struct {
	status uint32
	tag    uint16
}

// writeBack completes a descriptor. The byte with rxDone comes last.
func (l *receiveLayout) writeBack(space *memory.Space, places *[2]memory.Spot, c completion, lengths *[splitBuffers]uint16) {
	var d [descriptorSize]byte
	if l.format == split {
		for i, n := range lengths[1:] {
			le.PutUint16(d[2+2*i:], n)
		}
		space.Put(places[1], 0, d[:])
		clear(d[:])
	}
	at, statusAt := places[0], 8
	le.PutUint16(d[14:], c.tag)
	if l.format == legacy {
		le.PutUint16(d[8:], lengths[0])
		d[13], statusAt = byte(c.status>>24), 12
		space.Put(at, 8, d[8:]) // the address stays
	} else {
		le.PutUint32(d[8:], c.status&^0xFF)
		le.PutUint16(d[12:], lengths[0])
		space.Put(at, 0, d[:])
	}
	space.Put(at, statusAt, []byte{byte(c.status)})
}
