package packet

import (
	"encoding/binary"
	"errors"

	"ringo/network/ether"
)

// Sizes of what Open takes.
const (
	HeaderSize = 14 // two addresses and the EtherType
	TagSize    = 4  // an 802.1Q tag
	// HeadSize bytes are copied: Ethernet, IPv6 and TCP with their options leave
	// 70 for extension headers.
	HeadSize = 188
	// MaxLen is a tag and the largest IP packet.
	MaxLen = HeaderSize + TagSize + 0xFFFF
	// MaxPieces is the longest chain of a virtio queue of usual size.
	MaxPieces = 1024
	// MaxSegments bounds the work that one frame makes.
	MaxSegments = 2048
)

// EtherTypes.
const (
	TypeIPv4       = 0x0800
	TypeARP        = 0x0806
	TypeRARP       = 0x8035
	TypeVLAN       = 0x8100
	TypeIPv6       = 0x86DD
	TypeServiceTag = 0x88A8
)

// ErrMalformed: the frame is not what it says to be.
var ErrMalformed = errors.New("malformed frame")

// Packet is an open frame. It points into itself: do not copy it. It holds
// nothing that lasts longer than the frame.
type Packet struct {
	Head []byte   // the first bytes, copied; all headers, if they are of a usual size
	Body [][]byte // the others, where the sender keeps them,
	Skip int      // without so many bytes at the beginning, which are in Head
	Len  int      // of the whole frame

	Type    uint16 // the EtherType behind a tag
	Network int    // where the network header begins

	ether.Offload
	Flow     uint32
	Priority bool // for the frame built from this packet; Open does not copy it from the sender

	start int // of Head in room
	room  [TagSize + HeadSize]byte
}

// Open reads a frame and checks that its lengths and its offload words are
// true. A frame that needs no cutting is Whole afterwards, and HeaderLen is exact
// if it is to be cut.
func (p *Packet) Open(f *ether.Frame) error {
	if f.Len < HeaderSize || f.Len > MaxLen || len(f.Pieces) > MaxPieces {
		return ErrMalformed
	}
	p.start = TagSize
	p.Head = p.room[TagSize : TagSize+min(f.Len, HeadSize)]
	p.Len = f.Len
	if len(f.Pieces) == 1 && len(f.Pieces[0]) == f.Len && f.Len <= HeadSize { // most small frames
		p.Body, p.Skip = nil, 0
		copy(p.room[TagSize:], f.Pieces[0])
	} else if !p.copyHead(f.Pieces) {
		return ErrMalformed
	}
	p.Network = HeaderSize
	p.Type = binary.BigEndian.Uint16(p.room[TagSize+12:])
	if p.Type == TypeVLAN {
		if len(p.Head) < HeaderSize+TagSize {
			return ErrMalformed
		}
		p.Network += TagSize
		p.Type = binary.BigEndian.Uint16(p.Head[16:])
	}
	p.Offload, p.Flow, p.Priority = f.Offload, f.Flow, false
	if f.Checked {
		return nil
	}
	return p.checkOffload()
}

// copyHead fills Head, finds where the rest begins, and reports whether the pieces
// are as long as the frame.
func (p *Packet) copyHead(pieces [][]byte) bool {
	filled, total, next := 0, 0, 0
	p.Skip = 0
	for i, piece := range pieces {
		total += len(piece)
		if filled == len(p.Head) {
			continue
		}
		n := copy(p.Head[filled:], piece)
		filled += n
		next, p.Skip = i+1, 0
		if n < len(piece) {
			next, p.Skip = i, n
		}
	}
	p.Body = pieces[next:]
	return total == p.Len
}

// CopyTo copies as much of the frame as fits in b, and returns that part of b.
func (p *Packet) CopyTo(b []byte) []byte {
	n, skip := copy(b, p.Head), p.Skip
	for _, piece := range p.Body {
		n += copy(b[n:], piece[skip:])
		skip = 0
	}
	return b[:n]
}

// Destination and Source are the frame's addresses.
func (p *Packet) Destination() ether.MAC { return ether.MAC(p.Head[0:6]) }
func (p *Packet) Source() ether.MAC      { return ether.MAC(p.Head[6:12]) }

// Largest is the payload of the largest frame that this one makes on a wire: what
// an MTU is compared with.
func (p *Packet) Largest() int {
	if p.Segment != ether.Whole {
		return int(p.HeaderLen) + int(p.SegmentSize) - p.Network
	}
	return p.Len - p.Network
}
