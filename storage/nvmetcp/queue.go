package nvmetcp

import (
	"context"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/storage/block"
	"ringo/storage/burst"
)

const (
	// maxDepth is how many commands a queue has in flight. A slot's number fits the low byte of a
	// command identifier.
	maxDepth = 127
	// fabricsCapsule is the in-capsule data that every controller takes with admin and Fabrics
	// commands.
	fabricsCapsule = 8192
	// A command is retried so often while the namespace is busy, and after other errors, with this pause.
	busyRetries  = 300
	errorRetries = 5
	retryPause   = 100 * time.Millisecond
)

// queue is a submission and completion queue on one connection. One goroutine sends, one receives.
type queue struct {
	conn net.Conn
	framing
	capsule uint32       // longest in-capsule data
	tasks   atomic.Int32 // requests that it has

	mu      sync.Mutex // protects the fields below, and the progress of commands
	work    sync.Cond  // for the sender
	waiting list       // for a slot
	asked   list       // have an R2T to serve
	paused  list       // until their next attempt
	slots   []*command // in flight
	free    []uint16   // identifiers of the empty slots; the high byte counts a slot's uses
	closed  bool
}

func newQueue(conn net.Conn, f framing, depth int, capsule uint32) *queue {
	q := &queue{conn: conn, framing: f, capsule: capsule, slots: make([]*command, depth)}
	q.work.L = &q.mu
	for i := range depth {
		q.free = append(q.free, uint16(i))
	}
	return q
}

// run serves the queue until its connection fails, and then ends all commands. fail must close the
// connection.
func (q *queue) run(fail func(error)) {
	var sender sync.WaitGroup
	sender.Go(func() { fail(q.send()) })
	fail(q.receive())
	q.mu.Lock()
	q.closed = true
	q.work.Signal()
	q.mu.Unlock()
	sender.Wait()

	var over list
	q.mu.Lock()
	for c := q.asked.pop(); c != nil; c = q.asked.pop() {
		if c.answered { // it has left its slot
			over.push(c)
		}
	}
	for _, c := range q.slots {
		if c != nil {
			c.err = block.ErrUnanswered
			over.push(c)
		}
	}
	clear(q.slots)
	for _, l := range []*list{&q.paused, &q.waiting} {
		for c := l.pop(); c != nil; c = l.pop() {
			c.err = block.ErrNotSent
			over.push(c)
		}
	}
	q.mu.Unlock()
	for c := over.pop(); c != nil; c = over.pop() {
		c.owner.ended(nil)
	}
}

// submit queues a command, unless the queue is closed.
func (q *queue) submit(c *command) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case q.closed:
		return false
	case c.urgent:
		q.waiting.pushFront(c)
	default:
		q.waiting.push(c)
	}
	q.work.Signal()
	return true
}

// settle reports whether a command is over: it has its answer, the sender is done with it, and it
// is not tried again. The queue is locked.
func (q *queue) settle(c *command) bool {
	if !c.answered || c.uses > 0 {
		return false
	}
	if s, _ := c.err.(status); !c.again || c.retries >= min(c.maxRetries, s.retries()) {
		return true
	}
	c.retries++
	if q.paused.first == nil {
		time.AfterFunc(retryPause, q.resume)
	}
	q.paused.push(c)
	return false
}

func (q *queue) resume() {
	q.mu.Lock()
	defer q.mu.Unlock()
	for c := q.paused.pop(); c != nil; c = q.paused.pop() {
		q.waiting.push(c)
	}
	q.work.Signal()
}

// tick ages the commands in flight, and returns the age of the oldest.
func (q *queue) tick() (oldest int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, c := range q.slots {
		if c != nil && !c.untimed {
			c.age++
			oldest = max(oldest, c.age)
		}
	}
	return oldest
}

// has reports whether any command in the queue matches.
func (q *queue) has(match func(*command) bool) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, l := range []*list{&q.paused, &q.waiting} {
		for c := l.first; c != nil; c = c.next {
			if match(c) {
				return true
			}
		}
	}
	return slices.ContainsFunc(q.slots, func(c *command) bool { return c != nil && match(c) })
}

// waiter owns a command of the initiator's own.
type waiter chan struct{}

func (w waiter) ended(*burst.Burst) { close(w) }

// within reports whether the command ends within a time.
func (w waiter) within(d time.Duration) bool {
	select {
	case <-w:
		return true
	case <-time.After(d):
		return false
	}
}

// newCommand makes a command of the initiator's own.
func newCommand(e entry, data []byte) *command {
	return &command{
		entry: e, data: cursor{pieces: [][]byte{data}}, length: uint32(len(data)), out: e[0]&1 != 0,
		urgent: true, untimed: e[0] == opAsyncEvent, maxRetries: busyRetries,
	}
}

// do runs a command of the initiator's own. If ctx ends first, the queue keeps the command.
func (q *queue) do(ctx context.Context, c *command) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	done := make(waiter)
	c.owner = done
	if !q.submit(c) {
		return block.ErrNotSent
	}
	select {
	case <-done:
		return c.err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// exec runs a command and returns its result.
func (q *queue) exec(ctx context.Context, e entry, data []byte) (result uint64, err error) {
	c := newCommand(e, data)
	if err := q.do(ctx, c); err != nil {
		return 0, err
	}
	return c.result, nil
}

// read runs a command that returns n bytes.
func (q *queue) read(ctx context.Context, e entry, n int) ([]byte, error) {
	b := make([]byte, n)
	if _, err := q.exec(ctx, e, b); err != nil {
		return nil, err
	}
	return b, nil
}

// readUpTo reads a structure of variable length. The controller may send fewer than n bytes.
func (q *queue) readUpTo(ctx context.Context, e entry, n int) ([]byte, error) {
	b := make([]byte, n)
	c := newCommand(e, b)
	c.short = true
	if err := q.do(ctx, c); err != nil {
		return nil, err
	}
	return b[:c.moved], nil
}
