package backlog

import (
	"sync"

	"ringo/memory/budget"
	"ringo/network/ether"
)

// Bounds of a backlog. TCP then finds its window and not a loss where a guest is
// slow to take its frames.
const (
	maxBytes  = 512 << 10
	maxFrames = 512
)

// Heap that a backlog takes, rounded up.
const (
	// Size is borrowed from the VM's budget while frames wait in a queue.
	Size = maxBytes + 20<<10
	// SmallSize is what a queue has if the budget refuses that.
	SmallSize = 74 << 10
)

// waiting is a frame in the backlog.
type waiting struct {
	start, size int
	ether.Offload
}

// store is the memory of a backlog, which it has only while frames wait: queues of
// all guests share what is free.
type store struct {
	frames []waiting // ring
	bytes  []byte    // ring; a frame lies in one piece
}

func storePool(frames, bytes int) *sync.Pool {
	return &sync.Pool{New: func() any { return &store{make([]waiting, frames), make([]byte, bytes)} }}
}

var stores, smallStores = storePool(maxFrames, maxBytes), storePool(32, 72<<10)

// Queue holds copies of frames in order. Its owner guards it.
type Queue struct {
	Budget *budget.Account // nil is unlimited
	*store
	first, n int // of frames
	end      int // of the last frame's bytes

	frame ether.Frame // what Front gives
	piece [1][]byte
}

// Empty reports whether no frame waits.
func (b *Queue) Empty() bool { return b.n == 0 }

// Push copies a frame; false if there is no room.
func (b *Queue) Push(f *ether.Frame) bool {
	if b.store == nil {
		from := smallStores
		if b.Budget.Take(Size) {
			from = stores
		}
		b.store = from.Get().(*store)
	}
	start, ok := b.room(f.Len)
	if !ok {
		return false
	}
	to := b.bytes[start : start+f.Len]
	for _, p := range f.Pieces {
		to = to[copy(to, p):]
	}
	clear(to) // the memory was another guest's
	b.frames[(b.first+b.n)%len(b.frames)] = waiting{start, f.Len, f.Offload}
	b.n++
	b.end = start + f.Len
	return true
}

// room finds a place for n bytes behind the last frame, or at the start.
func (b *Queue) room(n int) (start int, ok bool) {
	if b.n == 0 {
		return 0, n <= len(b.bytes)
	}
	if b.n == len(b.frames) {
		return 0, false
	}
	first := b.frames[b.first].start
	switch {
	case b.end <= first:
		return b.end, n <= first-b.end
	case n <= len(b.bytes)-b.end:
		return b.end, true
	}
	return 0, n < first
}

// Front is the first frame, good until the next Front, Pop or Drop.
func (b *Queue) Front() *ether.Frame {
	w := &b.frames[b.first]
	b.piece[0] = b.bytes[w.start : w.start+w.size]
	b.frame = ether.Frame{Pieces: b.piece[:], Len: w.size, Offload: w.Offload}
	return &b.frame
}

// Pop drops the first frame.
func (b *Queue) Pop() {
	b.first = (b.first + 1) % len(b.frames)
	b.n--
	if b.n == 0 {
		b.Drop()
	}
}

// Drop forgets all frames and gives the memory back.
func (b *Queue) Drop() {
	switch {
	case b.store == nil:
	case len(b.bytes) == maxBytes:
		stores.Put(b.store)
		b.Budget.Give(Size)
	default:
		smallStores.Put(b.store)
	}
	*b = Queue{Budget: b.Budget}
}
