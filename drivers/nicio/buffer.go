package nicio

import "ringo/network/ether"

// minFrame is the shortest frame on a wire, without its FCS.
const minFrame = 60

// Usable is how much of a transmit ring's descriptors or bytes may be in use with a frame.
// The last eighth is for frames with priority.
func Usable(size uint32, priority bool) uint32 {
	if priority {
		return size
	}
	return size - size/8
}

// SendBuffer is the memory of a transmit ring. Frames lie in it one after the other, each in
// one piece, and leave it in the same order.
type SendBuffer struct {
	Bytes []byte // a power of two, at least 256 KiB

	head, tail uint32 // bytes taken and released, ever
	ready      uint32 // bytes from head on that Take may give without a check
}

// WireLen is the length of a frame with its padding.
func WireLen(f *ether.Frame) uint32 { return uint32(max(f.Len, minFrame)) }

// wholeLines rounds up, so that each frame begins a cache line.
func wholeLines(n uint32) uint32 { return (n + 63) &^ 63 }

// Ready reports whether n bytes can be taken without Prepare.
func (b *SendBuffer) Ready(n uint32) bool { return n <= b.ready }

// Prepare reports whether there is room for a frame of n bytes, which must then be taken.
func (b *SendBuffer) Prepare(n uint32, priority bool) bool {
	size, head := uint32(len(b.Bytes)), b.head
	toEnd := size - head&(size-1)
	if n = wholeLines(n); n > toEnd {
		head, toEnd = head+toEnd, size
	}
	used := head - b.tail
	if used+n > Usable(size, priority) {
		return false
	}
	b.head, b.ready = head, min(toEnd, max(used+n, Usable(size, false))-used)
	return true
}

// Take returns where in Bytes the next n bytes are.
func (b *SendBuffer) Take(n uint32) (at uint32) {
	at, n = b.head&uint32(len(b.Bytes)-1), wholeLines(n)
	b.head += n
	b.ready -= n
	return at
}

// Mark stands for all that was taken so far.
func (b *SendBuffer) Mark() uint32 { return b.head }

// Release frees all that was taken before a mark.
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
