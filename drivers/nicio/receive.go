package nicio

import (
	"sync"
	"sync/atomic"

	"ringo/network/ether"
)

// receiveQueue is a way in.
type receiveQueue struct {
	frames atomic.Uint64

	mu    sync.Mutex // protects what follows; held while frames are handed on
	ring  Receiver   // nil after Close
	to    ether.Port
	batch Batch
}

// serve takes in what comes. After an interrupt it asks the ring itself for as long as
// there is something, and no interrupt comes meanwhile.
func (c *Card) serve(ring Receiver, q *receiveQueue) {
	ring.Attend(func(link bool) (more bool) {
		if link {
			c.look()
		}
		return q.receive()
	})
}

// receive hands on a batch, and reports whether there is more.
func (q *receiveQueue) receive() (more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.ring == nil {
		return false
	}
	q.ring.Receive(&q.batch)
	if frames := q.batch.take(); len(frames) > 0 {
		q.frames.Add(uint64(len(frames)))
		if q.to != nil {
			q.to.Send(frames)
		}
	}
	return q.ring.Recycle()
}

// Connect says where frames go that come in; several queues call that port at once. It
// waits for the one before, so it must not be called from within that port's Send.
func (c *Card) Connect(to ether.Port) {
	for _, q := range c.in {
		q.mu.Lock()
		q.to = to
		q.mu.Unlock()
	}
}
