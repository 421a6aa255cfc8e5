package nodesim

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection. Writes never wait; the reader applies cuts and latency.
type conn struct {
	host          *host
	peer          *conn
	local, remote netip.AddrPort

	mu       sync.Mutex
	queue    []segment // that the peer has sent
	deadline time.Time
	closed   bool
	wake     chan struct{} // tells Read to look again
}

// segment is data, or with nil the end of the stream.
type segment struct {
	data []byte
	due  time.Time
}

func connect(a, b *host, from, to netip.AddrPort) (client, server *conn) {
	client = &conn{host: a, local: from, remote: to, wake: make(chan struct{}, 1)}
	server = &conn{host: b, local: to, remote: from, wake: make(chan struct{}, 1), peer: client}
	client.peer = server
	return client, server
}

// update changes the connection under its lock, and wakes Read.
func (c *conn) update(f func()) {
	c.mu.Lock()
	f()
	c.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *conn) send(data []byte) {
	to := c.peer
	latency := max(min(c.host.latency, to.host.latency), c.host.net.distance(c.host.address, to.host.address))
	to.update(func() {
		if !to.closed {
			to.queue = append(to.queue, segment{data, time.Now().Add(latency)})
		}
	})
}

func (c *conn) Write(p []byte) (int, error) {
	c.mu.Lock()
	closed := c.closed
	c.mu.Unlock()
	if closed {
		return 0, net.ErrClosed
	}
	if len(p) > 0 {
		c.host.net.noteWrite(c.local, c.remote)
		c.send(bytes.Clone(p))
	}
	return len(p), nil
}

// link returns what becomes of the peer's segments now.
func (c *conn) link() (delivers, reset bool, changed <-chan struct{}) {
	n, from, to := c.host.net, c.peer.host, c.host
	n.mu.Lock()
	defer n.mu.Unlock()
	open := n.open(from.address, to.address)
	reset = n.ended || n.hosts[to.address] != to || open && n.hosts[from.address] != from
	return open, reset || n.wasReset(c.local, c.remote) || n.wasReset(c.remote, c.local), n.changed
}

func (c *conn) Read(p []byte) (int, error) {
	for {
		delivers, reset, changed := c.link()
		if reset {
			return 0, syscall.ECONNRESET
		}
		n, until, err := c.take(p, delivers)
		if n > 0 || err != nil || len(p) == 0 {
			return n, err
		}
		var timeout <-chan time.Time
		if !until.IsZero() {
			timeout = time.After(time.Until(until))
		}
		select {
		case <-c.wake:
		case <-changed:
		case <-timeout:
		}
	}
}

// take reads what is due, or says until when there is nothing.
func (c *conn) take(p []byte, delivers bool) (n int, until time.Time, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	switch {
	case c.closed:
		return 0, until, net.ErrClosed
	case !c.deadline.IsZero() && !now.Before(c.deadline):
		return 0, until, os.ErrDeadlineExceeded
	case !delivers || len(c.queue) == 0:
		return 0, c.deadline, nil
	}
	switch s := &c.queue[0]; {
	case now.Before(s.due):
		return 0, s.due, nil
	case s.data == nil:
		return 0, until, io.EOF
	default:
		n = copy(p, s.data)
		if s.data = s.data[n:]; len(s.data) == 0 {
			c.queue = c.queue[1:]
		}
		return n, until, nil
	}
}

func (c *conn) Close() error {
	c.update(func() { c.closed, c.queue = true, nil })
	c.send(nil)
	return nil
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.update(func() { c.deadline = t })
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return net.TCPAddrFromAddrPort(c.local) }
func (c *conn) RemoteAddr() net.Addr             { return net.TCPAddrFromAddrPort(c.remote) }
