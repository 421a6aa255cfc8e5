package nicio

import (
	"math/bits"
	"sync"
	"sync/atomic"

	"ringo/network/ether"
	"ringo/network/packet"
)

// sendQueue is a way out.
type sendQueue struct {
	frames atomic.Uint64

	mu   sync.Mutex // protects ring
	ring Sender     // nil after Close

	_ [96]byte // no two queues share a cache line
}

// Send copies frames into the card's buffers, as many as there is room for, and
// none while there is no link. A flow keeps to one queue, and each queue's doorbell rings once.
func (c *Card) Send(batch []ether.Frame) (taken int) {
	if len(c.out) == 1 {
		return c.put(c.out[0], batch, true)
	}
	var untold uint // a bit for each queue
	for next := c.queueOf(batch); taken < len(batch); {
		queue, end := next, taken+1
		for ; end < len(batch); end++ {
			if next = c.queueOf(batch[end:]); next != queue {
				break
			}
		}
		untold |= 1 << queue
		if end == len(batch) {
			untold &^= 1 << queue
		}
		taken += c.put(c.out[queue], batch[taken:end], end == len(batch))
		if taken < end {
			break
		}
	}
	for ; untold != 0; untold &= untold - 1 {
		c.put(c.out[bits.TrailingZeros(untold)], nil, true)
	}
	return taken
}

// queueOf chooses the queue for the first of some frames.
func (c *Card) queueOf(frames []ether.Frame) uint {
	if len(frames) == 0 {
		return 0
	}
	return uint(frames[0].FlowHash() % uint32(len(c.out)))
}

// put adds frames to a queue until one finds no room. Those that do not fit the link are
// dropped: they would never go.
func (c *Card) put(q *sendQueue, frames []ether.Frame, tell bool) (taken int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.ring == nil || !c.up.Load() {
		return 0
	}
	for taken < len(frames) {
		fit := c.fitting(frames[taken:])
		sent := q.ring.Put(frames[taken:][:fit])
		q.frames.Add(uint64(sent))
		taken += sent
		if sent < fit {
			break
		}
		taken = min(taken+1, len(frames)) // the one that does not fit
	}
	if tell {
		q.ring.Tell()
	}
	return taken
}

// fitting counts the frames before the first that the card cannot send.
func (c *Card) fitting(frames []ether.Frame) int {
	longest := c.features.MTU + packet.HeaderSize + packet.TagSize
	for i := range frames {
		if f := &frames[i]; (f.Segment != ether.Whole || f.Len > longest) && !c.cuts(f) {
			return i
		}
	}
	return len(frames)
}

// cuts reports whether the card can cut a frame into segments.
func (c *Card) cuts(f *ether.Frame) bool {
	return f.Len <= packet.MaxLen && (f.Segment == ether.TCP4 && c.features.TCP4 || f.Segment == ether.TCP6 && c.features.TCP6)
}
