package stack

import (
	"sync"
	"sync/atomic"

	"gvisor.dev/gvisor/pkg/buffer"

	"ringo/network/ether"
)

// maxWaiting bounds the bytes that wait for netstack. TCP's windows keep a well-behaved
// peer far below it.
const maxWaiting = 4 << 20

// When maxWaiting is used up, senders with less than lightSender waiting still have reserve. So a
// guest that floods the node does not crowd out the frames of the cluster's other nodes.
const (
	reserve     = 1 << 20
	lightSender = 32 << 10
)

// frameCost is what a waiting frame takes besides its bytes.
const frameCost = 256

// arrival is a frame that waits.
type arrival struct {
	view   *buffer.View
	room   int64 // that it takes in the queue
	sender *atomic.Int64
	// sound: whoever handed it over vouches for the checksums of TCP and UDP.
	sound bool
}

// intake queues frames for netstack. The sender copies the frame and continues. Netstack runs on its own goroutine, so
// it never holds up a guest or a driver.
type intake struct {
	features ether.Features
	counts   *counts
	bytes    atomic.Int64
	senders  [1024]atomic.Int64 // their parts of bytes, by a hash of the source address

	mu     sync.Mutex
	frames []arrival
	wake   chan struct{}
}

func newIntake(mtu int, c *counts) *intake {
	return &intake{
		features: ether.Features{Checksum: true, MTU: mtu},
		counts:   c, wake: make(chan struct{}, 1),
	}
}

// Features returns what the stack takes: frames as they are on a wire, because large ones
// do not fit into the buffers of connections (core.go).
func (q *intake) Features() ether.Features { return q.features }

// Send copies the frames that there is room for, and tells how many those are.
func (q *intake) Send(frames []ether.Frame) int {
	copied := make([]arrival, 0, len(frames))
	for i := range frames {
		f := &frames[i]
		size, sender := int64(f.Len)+frameCost, q.sender(f)
		if all, own := q.bytes.Add(size), sender.Add(size); all > maxWaiting+reserve || all > maxWaiting && own > lightSender {
			q.bytes.Add(-size)
			sender.Add(-size)
			continue // the next one may be another sender's
		}
		v := buffer.NewViewSize(f.Len)
		at := v.AsSlice()
		for _, piece := range f.Pieces {
			at = at[copy(at, piece):]
		}
		copied = append(copied, arrival{v, size, sender, f.Checksum || f.Valid})
	}
	q.add(copied)
	select {
	case q.wake <- struct{}{}:
	default: // it will look again anyway
	}
	q.counts.noRoom.Add(uint64(len(frames) - len(copied)))
	return len(copied)
}

// sender finds the counter for a frame's source address, which the switch does not let a guest forge.
func (q *intake) sender(f *ether.Frame) *atomic.Int64 {
	hash := uint(0)
	if len(f.Pieces) > 0 && len(f.Pieces[0]) >= 12 {
		for _, b := range f.Pieces[0][6:12] {
			hash = hash*31 + uint(b)
		}
	}
	return &q.senders[hash%uint(len(q.senders))]
}

func (q *intake) add(frames []arrival) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.frames = append(q.frames, frames...)
}

// take returns what has come in, and spare for what comes next.
func (q *intake) take(spare []arrival) []arrival {
	q.mu.Lock()
	defer q.mu.Unlock()
	list := q.frames
	q.frames = spare[:0]
	return list
}

// done gives back the room of a frame.
func (q *intake) done(a *arrival) {
	q.bytes.Add(-a.room)
	a.sender.Add(-a.room)
	*a = arrival{}
}
