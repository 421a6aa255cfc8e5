package rpc

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"
)

// Limits say when a connection is given up.
type Limits struct {
	// Answer is how long one call may take.
	Answer time.Duration
	// Silence is how long the server may leave all calls in flight unanswered; 0 means no limit. The limit does not
	// apply while the server acknowledges TCP segments, as a NAS does whose disks are spinning up.
	Silence time.Duration
	// Ping is the procedure that is called during a silence, so that the server has TCP segments to acknowledge.
	Ping Procedure
}

// Conn is a connection to a server. Any goroutine may use it.
type Conn struct {
	conn   net.Conn
	closed chan struct{} // closed when err is set
	ended  chan struct{} // closed when all calls have their outcome

	mu      sync.Mutex
	work    sync.Cond // for the sender
	queue   []*Call   // not sent yet, from index next on
	next    int
	pending map[uint32]*Call // by transaction ID
	xid     uint32
	tick    int // of the watchdog
	heard   int // the tick of the last answer, or of the last moment without calls
	err     error
}

// NewConn takes a connection over.
func NewConn(conn net.Conn, limits Limits) *Conn {
	c := &Conn{conn: conn, closed: make(chan struct{}), ended: make(chan struct{}), pending: map[uint32]*Call{}, xid: rand.Uint32()}
	c.work.L = &c.mu
	go c.run(limits)
	return c
}

func (c *Conn) run(limits Limits) {
	defer close(c.ended)
	var others sync.WaitGroup
	others.Go(func() { c.Fail(c.send()) })
	others.Go(func() { c.watch(limits) })
	interrupted, err := c.receive()
	c.Fail(err)
	others.Wait()

	unanswered, notSent := fmt.Errorf("%w: %w", ErrUnanswered, c.err), fmt.Errorf("%w: %w", ErrNotSent, c.err)
	if interrupted != nil {
		interrupted.Handler.Failed(unanswered)
	}
	for _, xid := range slices.Sorted(maps.Keys(c.pending)) {
		c.pending[xid].Handler.Failed(unanswered)
	}
	for _, call := range c.queue[c.next:] {
		call.Handler.Failed(notSent)
	}
}

// Send queues a call. Its Handler may be called before Send returns.
func (c *Conn) Send(call *Call) {
	c.mu.Lock()
	err := c.err
	if err == nil {
		c.queue = append(c.queue, call)
		c.work.Signal()
	}
	c.mu.Unlock()
	if err != nil {
		call.Handler.Failed(fmt.Errorf("%w: %w", ErrNotSent, err))
	}
}

// Fail ends the connection with the given reason, unless it has ended already. It does not wait for the calls.
func (c *Conn) Fail(why error) {
	c.mu.Lock()
	first := c.err == nil
	if first {
		c.err = cmp.Or(why, net.ErrClosed)
		close(c.closed)
		c.work.Signal()
	}
	c.mu.Unlock()
	if !first {
		return
	}
	if l, ok := c.conn.(interface{ SetLinger(int) error }); ok {
		_ = l.SetLinger(0) // so that TCP does not deliver calls that were given up
	}
	_ = c.conn.Close()
}

// Close ends the connection, and waits until all calls have their outcome.
func (c *Conn) Close() {
	c.Fail(nil)
	<-c.ended
}

// Done is closed when the connection fails.
func (c *Conn) Done() <-chan struct{} { return c.closed }

// Err returns why the connection has ended; nil while it works.
func (c *Conn) Err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.err
}

// LocalAddr is the address by which the server knows this client.
func (c *Conn) LocalAddr() net.Addr { return c.conn.LocalAddr() }

// watch is the watchdog that enforces the limits. It counts ticks, so that no call has to read the clock.
func (c *Conn) watch(limits Limits) {
	period := cmp.Or(limits.Silence, limits.Answer) / 6
	ticker := time.NewTicker(period)
	defer ticker.Stop()
	tcp, _ := c.conn.(interface{ Stalled() time.Duration })
	for {
		select {
		case <-c.closed:
			return
		case <-ticker.C:
		}
		silent, oldest := c.age()
		switch {
		case time.Duration(oldest)*period > limits.Answer:
			c.Fail(fmt.Errorf("a request has no answer after %v", limits.Answer))
		case limits.Silence > 0 && time.Duration(silent)*period > limits.Silence && (tcp == nil || tcp.Stalled() > limits.Silence/2):
			c.Fail(fmt.Errorf("the server has been silent for %v", limits.Silence))
		case limits.Silence > 0 && tcp != nil && silent > 1:
			c.Send(&Call{Procedure: limits.Ping, Handler: NewReply(nil)})
		}
	}
}

// age counts a tick, and returns the ticks since the last answer and since the oldest call in flight.
func (c *Conn) age() (silent, oldest int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tick++
	if len(c.pending) == 0 {
		c.heard = c.tick
	}
	for _, call := range c.pending {
		oldest = max(oldest, c.tick-call.sent)
	}
	return c.tick - c.heard, oldest
}
