package nicio

import (
	"ringo/network/ether"
	"ringo/network/packet"
)

const (
	// batchBuffers fill a batch. They hold 64 KiB that came at an MTU of 1500.
	batchBuffers = 64
	// MaxBuffers is how many buffers one frame may have: enough for the largest frame in buffers of 2 KiB.
	MaxBuffers = 33
)

// Batch gathers received frames, which stay in the ring's memory.
type Batch struct {
	buffers int // taken from the ring
	n       int // frames
	first   int // in pieces: where the frame begins that is being gathered
	used    int // of pieces
	length  int // of that frame
	end     int // where its last piece ends in the ring's memory
	frames  [batchBuffers]ether.Frame
	pieces  [batchBuffers + MaxBuffers][]byte
}

// Full reports whether no further frame may begin.
func (b *Batch) Full() bool { return b.buffers >= batchBuffers }

// Add appends a buffer to the frame: n bytes from at on in the ring's memory. Buffers that
// follow each other there make one piece.
func (b *Batch) Add(memory []byte, at, n int) {
	b.buffers++
	b.length += n
	from := at
	if b.used > b.first && at == b.end {
		b.used--
		from -= len(b.pieces[b.used])
	}
	b.end = at + n
	b.pieces[b.used] = memory[from:b.end]
	b.used++
}

// End completes the frame, and gives it for its offload words. It is nil if the frame is too
// short to be one.
func (b *Batch) End() *ether.Frame {
	if len(b.pieces[b.first]) < packet.HeaderSize {
		b.Drop()
		return nil
	}
	f := &b.frames[b.n]
	f.Pieces, f.Len, f.Offload = b.pieces[b.first:b.used], b.length, ether.Offload{}
	b.n++
	b.first, b.length = b.used, 0
	return f
}

// Drop forgets the frame that is being gathered, which counts as a buffer even if it has none.
func (b *Batch) Drop() {
	b.buffers++
	b.used, b.length = b.first, 0
}

// take empties the batch. The frames hold until the next Add.
func (b *Batch) take() []ether.Frame {
	frames := b.frames[:b.n]
	b.buffers = 0
	b.n = 0
	b.first = 0
	b.used = 0
	return frames
}
