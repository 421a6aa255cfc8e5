package memnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"runtime"
	"syscall"
	"time"
)

// segmentSize is the least that a Write takes of the window, and the most that one Read returns
// while Network.Rate is set.
const segmentSize = 4 << 10

// Conn is one end of a connection. The reader applies cuts, latency and the rate limit.
type Conn struct {
	host     *Host
	peer     *Conn
	address  net.Addr
	route    *route
	number   int
	accepted bool // the server's end
	closed   chan struct{}

	reader, writer caller
	queue          []segment // sent by the peer and not read yet
	unread         int       // bytes in queue
	paced          time.Time // the rate limit allows no Read before this
}

// segment is data, or with nil the end of the stream.
type segment struct {
	data []byte
	due  time.Time
}

// caller is the state of Read or of Write.
type caller struct {
	turn     chan struct{} // serializes calls; unlike a mutex it lets a synctest clock advance
	wake     chan struct{}
	deadline time.Time
}

func newConn(h *Host, address string, r *route, number int) *Conn {
	c := &Conn{host: h, address: addrOf(address), route: r, number: number, closed: make(chan struct{})}
	for _, k := range []*caller{&c.reader, &c.writer} {
		k.turn, k.wake = make(chan struct{}, 1), make(chan struct{}, 1)
	}
	return c
}

func (k *caller) signal() {
	select {
	case k.wake <- struct{}{}:
	default:
	}
}

func (k *caller) expired() bool { return !k.deadline.IsZero() && !time.Now().Before(k.deadline) }

// begin waits for the caller's turn and locks the network; end undoes that.
func (c *Conn) begin(k *caller) {
	k.turn <- struct{}{}
	c.host.net.mu.Lock()
}

func (c *Conn) end(k *caller) {
	c.host.net.mu.Unlock()
	<-k.turn
}

// sleep unlocks the network until something changes, the deadline passes, or until, if that is not zero.
func (c *Conn) sleep(k *caller, until time.Time) {
	n := c.host.net
	if until.IsZero() || !k.deadline.IsZero() && k.deadline.Before(until) {
		until = k.deadline
	}
	changed := n.changed
	n.mu.Unlock()
	defer n.mu.Lock()
	var timeout <-chan time.Time
	if !until.IsZero() {
		timeout = time.After(time.Until(until))
	}
	select {
	case <-k.wake:
	case <-changed:
	case <-timeout:
	}
}

// state reports whether the peer's segments arrive now, and whether this end is reset.
func (c *Conn) state() (delivers, reset bool) {
	n, from, to := c.host.net, c.peer.host, c.host
	reset = n.closed || c.number <= c.route.resetUpTo
	switch {
	case to.halted:
		return false, reset
	case n.hosts[to.name] != to:
		return false, true
	case from.halted:
		return n.cuts[link{from.name, to.name}] == 0, reset
	}
	delivers = n.open(from.name, to.name)
	return delivers, reset || delivers && n.hosts[from.name] != from
}

// Read implements net.Conn.
func (c *Conn) Read(p []byte) (int, error) {
	if w := c.host.net.Window; w != 0 && w != Unlimited {
		// A relay would otherwise fill its window without yielding, and then block with a mutex that
		// a runnable goroutine needs. That stops a synctest clock.
		runtime.Gosched()
	}
	c.begin(&c.reader)
	defer c.end(&c.reader)
	for {
		var until time.Time
		switch delivers, reset := c.state(); {
		case reset:
			return 0, syscall.ECONNRESET
		case isClosed(c.closed):
			return 0, net.ErrClosed
		case c.reader.expired():
			return 0, os.ErrDeadlineExceeded
		case len(p) == 0:
			return 0, nil
		case !delivers || len(c.queue) == 0:
		case time.Now().Before(c.queue[0].due):
			until = c.queue[0].due
		case c.queue[0].data == nil:
			return 0, io.EOF
		case c.host.net.Rate.Load() > 0 && time.Now().Before(c.paced):
			until = c.paced
		default:
			return c.take(p), nil
		}
		c.sleep(&c.reader, until)
	}
}

// take moves data from the first segment to p.
func (c *Conn) take(p []byte) int {
	s := &c.queue[0]
	if rate := c.host.net.Rate.Load(); rate > 0 {
		p = p[:min(len(p), len(s.data), segmentSize)]
		c.paced = time.Now().Add(time.Duration(len(p)) * time.Second / time.Duration(rate))
	}
	n := copy(p, s.data)
	if s.data = s.data[n:]; len(s.data) == 0 {
		s.data = nil
		if len(c.queue) == 1 {
			c.queue = c.queue[:0] // keeps the capacity
		} else {
			c.queue = c.queue[1:]
		}
	}
	c.unread -= n
	if !c.full() {
		c.peer.writer.signal()
	}
	return n
}

// full reports whether the peer's Write has to wait.
func (c *Conn) full() bool {
	window := c.host.net.Window
	return c.unread > window || len(c.queue) > window/segmentSize+1
}

// Write implements net.Conn. It lends p to the reader until the rest fits into the window, and
// then copies that rest. Data for a closed peer is dropped; unless the window is Unlimited, that is
// an error once all of the peer's data has been read.
func (c *Conn) Write(p []byte) (int, error) {
	c.begin(&c.writer)
	defer c.end(&c.writer)
	to := c.peer
	if err := c.writeError(); err != nil || len(p) == 0 {
		return 0, err
	}
	if c.accepted {
		c.route.replies++
	}
	if !c.send(p) {
		return len(p), nil
	}
	for to.full() {
		err := c.writeError()
		if _, reset := c.state(); reset {
			err = syscall.ECONNRESET
		}
		if err != nil {
			return len(p) - to.withdraw(), err
		}
		if isClosed(to.closed) {
			to.withdraw()
			return len(p), nil
		}
		c.sleep(&c.writer, time.Time{})
	}
	if s := to.lastData(); s != nil {
		s.data = bytes.Clone(s.data)
	}
	return len(p), nil
}

func (c *Conn) writeError() error {
	switch {
	case isClosed(c.closed):
		return net.ErrClosed
	case c.writer.expired():
		return os.ErrDeadlineExceeded
	case isClosed(c.peer.closed) && c.host.net.Window != Unlimited && c.unread == 0:
		return syscall.EPIPE
	}
	return nil
}

// send queues a segment at the peer, and reports whether it has.
func (c *Conn) send(data []byte) bool {
	from, to := c.host, c.peer
	if from.halted || isClosed(to.closed) {
		return false
	}
	latency := max(min(from.latency, to.host.latency), from.net.delays[link{from.name, to.host.name}])
	to.queue, to.unread = append(to.queue, segment{data, time.Now().Add(latency)}), to.unread+len(data)
	to.reader.signal()
	return true
}

// lastData returns the last segment with data, or nil.
func (c *Conn) lastData() *segment {
	for i := len(c.queue) - 1; i >= 0; i-- {
		if c.queue[i].data != nil {
			return &c.queue[i]
		}
	}
	return nil
}

// withdraw drops the unread rest of the peer's pending Write, and returns its length.
func (c *Conn) withdraw() int {
	s := c.lastData()
	n := len(s.data)
	c.unread, s.data = c.unread-n, nil
	if !isClosed(c.peer.closed) { // otherwise it is now the end of the stream
		c.queue = c.queue[:len(c.queue)-1]
	}
	return n
}

// Close implements net.Conn. The peer still receives what Write has accepted.
func (c *Conn) Close() error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	if !isClosed(c.closed) {
		close(c.closed)
		c.reader.signal()
		c.writer.signal()
		c.send(nil)
		c.peer.writer.signal()
	}
	return nil
}

// PeerClosed returns a channel that is closed when the other end is, even if this end does not read.
func (c *Conn) PeerClosed() <-chan struct{} { return c.peer.closed }

func (c *Conn) setDeadline(t time.Time, of ...*caller) error {
	c.host.net.mu.Lock()
	defer c.host.net.mu.Unlock()
	for _, k := range of {
		k.deadline = t
		k.signal()
	}
	return nil
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error { return c.setDeadline(t, &c.reader, &c.writer) }

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error { return c.setDeadline(t, &c.reader) }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error { return c.setDeadline(t, &c.writer) }

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return c.address }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return c.peer.address }
