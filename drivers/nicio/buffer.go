package nicio

import "ringo/network/ether"

// minFrame is the shortest frame on a wire, without its FCS.
const minFrame = 60

// Usable is how much of a transmit ring's descriptors or bytes may be in use with this frame.
// The last eighth is for frames with priority.
func Usable(size uint32, f *ether.Frame) uint32 {
	if f.Priority {
		return size
	}
	return size - size/8
}

// SendBuffer is the memory of a transmit ring. Frames lie in it one after the other, each in
// one piece, and leave it in the same order.
type SendBuffer struct {
	Bytes []byte // a power of two, at least 256 KiB

	head, tail uint32 // bytes claimed and released, ever
}

// Claim takes room for a frame and for a header before it. It gives the room and where
// that is in Bytes, or nil.
func (b *SendBuffer) Claim(header int, f *ether.Frame) (room []byte, at uint32) {
	size, n := uint32(len(b.Bytes)), uint32(header+max(f.Len, minFrame))
	head := b.head
	if at = head & (size - 1); at+n > size {
		head, at = head+size-at, 0
	}
	head += (n + 63) &^ 63 // the next frame begins a cache line
	if head-b.tail > Usable(size, f) {
		return nil, 0
	}
	b.head = head
	return b.Bytes[at : at+n], at
}

// Mark stands for all that was claimed so far.
func (b *SendBuffer) Mark() uint32 { return b.head }

// Release frees all that was claimed before a mark.
func (b *SendBuffer) Release(mark uint32) { b.tail = mark }

// Fill copies a frame into its room, and pads it with zeros.
func Fill(room []byte, f *ether.Frame) {
	for _, piece := range f.Pieces {
		room = room[copy(room, piece):]
	}
	if len(room) > 0 {
		clear(room)
	}
}
