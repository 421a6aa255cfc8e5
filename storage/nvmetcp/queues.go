package nvmetcp

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"
	"time"

	"ringo/storage/block"
)

// A controller starts with one I/O queue, and opens more under load. All belong to its host identifier,
// so one registration covers them; and all end with the controller, and it with any of them.
const (
	// pathDepth is the number of commands in flight for which a controller opens up to maxQueues.
	pathDepth, maxQueues = 512, 8
	// crowd is the number of requests in a queue from which on the next is used. Below it they share packets.
	crowd = 32
	// maxSpread is the longest transfer that takes another queue than the first. It bounds the data in
	// flight, and so the time that a command takes on a slow target.
	maxSpread = 128 << 10
	// queuePause is the time between two attempts to open a queue.
	queuePause = time.Minute
)

// askForQueues returns how many I/O queues the controller may have.
func (c *controller) askForQueues() (int, error) {
	const featureQueues = 0x07
	want := min((pathDepth+c.depth-1)/c.depth, maxQueues)
	both := uint32(want-1)<<16 | uint32(want-1) // completion and submission queues, counted from 0
	got, err := c.admin.exec(c.life, newEntry(opSetFeatures, 0, featureQueues, both), nil)
	return min(want, int(uint16(got))+1, int(uint16(got>>16))+1), err
}

// ioQueues yields the I/O queues.
func (c *controller) ioQueues() iter.Seq[*queue] {
	return func(yield func(*queue) bool) {
		if !yield(c.io) {
			return
		}
		if extra := c.extra.Load(); extra != nil {
			for _, q := range *extra {
				if !yield(q) {
					return
				}
			}
		}
	}
}

// has reports whether a command in any I/O queue matches.
func (c *controller) has(match func(*command) bool) bool {
	for q := range c.ioQueues() {
		if q.has(match) {
			return true
		}
	}
	return false
}

// pickQueue returns the first queue that is not crowded, or else the one with the fewest requests.
func (c *controller) pickQueue(r *block.Request) *queue {
	best := c.io
	if r.Op <= block.Write && r.Length > maxSpread {
		return best
	}
	for q := range c.ioQueues() {
		n := q.tasks.Load()
		if int(n) < min(crowd, len(q.slots)) {
			return q
		}
		if n < best.tasks.Load() {
			best = q
		}
	}
	c.crowded.raise()
	return best
}

// addQueues opens another queue whenever all are crowded, until there are so many.
func (c *controller) addQueues(id uint16, queues int) {
	var extra []*queue
	for logged := false; 1+len(extra) < queues; {
		select {
		case <-c.life.Done():
			return
		case <-c.crowded:
		}
		q, err := c.openQueue(id, uint16(2+len(extra)))
		if err == nil {
			extra = append(extra, q)
			c.extra.Store(new(extra))
			continue
		}
		if !logged && c.life.Err() == nil {
			c.config.Log("NVMe/TCP: %s: the path by %s goes on with %d of %d I/O queues: %v", c.config.Subsystem, c.portal, 1+len(extra), queues, err)
			logged = true
		}
		sleep(c.life, queuePause)
	}
}

// openQueue connects another I/O queue. A failure leaves the controller as it is.
func (c *controller) openQueue(id, number uint16) (*queue, error) {
	life, end := context.WithCancelCause(c.life)
	var joined atomic.Bool
	fail := func(err error) {
		end(err)
		if joined.Load() {
			c.fail(err)
		}
	}
	overdue := time.AfterFunc(c.config.timeouts.connect, func() { fail(errors.New("the target does not answer")) })
	q, err := c.dial(life, fail, func() {}, c.depth, c.capsule)
	if err == nil {
		_, err = c.join(q, number, id)
	}
	overdue.Stop()
	if err != nil {
		end(err)
		return nil, context.Cause(life)
	}
	joined.Store(true)
	if life.Err() != nil { // it has ended since Connect
		c.fail(context.Cause(life))
	}
	return q, nil
}
