package pooltest

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// Network connects the nodes of a cluster. A link that is cut holds its data back, as TCP does.
type Network struct {
	mu      sync.Mutex // protects the fields below, and those of the hosts and connections
	hosts   map[string]*host
	cut     map[[2]string]bool
	latency map[[2]string]time.Duration
	changed chan struct{} // closed when a link or a host has changed
}

// host is one start of a node.
type host struct {
	network *Network
	name    string
	serve   func(peer string, c net.Conn) // nil before it listens
	dead    bool
}

func newNetwork() *Network {
	return &Network{hosts: map[string]*host{}, cut: map[[2]string]bool{}, latency: map[[2]string]time.Duration{}, changed: make(chan struct{})}
}

func link(a, b string) [2]string { return [2]string{min(a, b), max(a, b)} }

func (n *Network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	close(n.changed)
	n.changed = make(chan struct{})
}

// SetCut cuts the link between two nodes, or mends it.
func (n *Network) SetCut(a, b string, cut bool) { n.change(func() { n.cut[link(a, b)] = cut }) }

// SetRoundTrip sets the round trip between two nodes.
func (n *Network) SetRoundTrip(a, b string, d time.Duration) {
	n.change(func() { n.latency[link(a, b)] = d / 2 })
}

// Listen adds a host that is no node, such as a portal of a target.
func (n *Network) Listen(name string) net.Listener {
	l := &listener{name: name, conns: make(chan net.Conn), closed: make(chan struct{})}
	n.change(func() { n.hosts[name] = &host{network: n, name: name, serve: l.offer} })
	return l
}

// Dial connects a node's current start to a host.
func (n *Network) Dial(ctx context.Context, node, to string) (net.Conn, error) {
	n.mu.Lock()
	h := n.hosts[node]
	n.mu.Unlock()
	return h.dial(ctx, to)
}

type listener struct {
	name   string
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *listener) offer(_ string, c net.Conn) {
	select {
	case l.conns <- c:
	case <-l.closed:
		_ = c.Close()
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *listener) Addr() net.Addr { return &net.UnixAddr{Name: l.name} }

// dial waits until the peer is reachable, and then for the round trips of TCP and TLS.
func (h *host) dial(ctx context.Context, peer string) (net.Conn, error) {
	n := h.network
	for {
		n.mu.Lock()
		to, changed := n.hosts[peer], n.changed
		var ready <-chan time.Time
		if to != nil && to.serve != nil && !to.dead && !h.dead && !n.cut[link(h.name, peer)] {
			ready = time.After(4 * n.latency[link(h.name, peer)])
		}
		n.mu.Unlock()
		select {
		case <-ready:
			ours, theirs := &conn{host: h, wake: make(chan struct{}, 1)}, &conn{host: to, wake: make(chan struct{}, 1)}
			ours.peer, theirs.peer = theirs, ours
			go to.serve(h.name, theirs)
			return ours, nil
		case <-changed:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// conn is one end of a connection. Writes never wait; the reader applies cuts and latency.
type conn struct {
	host *host
	peer *conn
	wake chan struct{} // tells Read to look again

	queue    []segment // that the peer has sent
	deadline time.Time
	closed   bool
}

// segment is data, or with nil the end of the stream.
type segment struct {
	data []byte
	due  time.Time
}

// update changes the connection, and wakes Read.
func (c *conn) update(f func()) {
	c.host.network.mu.Lock()
	f()
	c.host.network.mu.Unlock()
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *conn) send(data []byte) (err error) {
	c.peer.update(func() {
		if c.closed {
			err = net.ErrClosed
		} else if !c.host.dead && !c.peer.closed {
			due := time.Now().Add(c.host.network.latency[link(c.host.name, c.peer.host.name)])
			c.peer.queue = append(c.peer.queue, segment{data, due})
		}
	})
	return err
}

func (c *conn) Write(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil
	}
	return len(p), c.send(bytes.Clone(p))
}

func (c *conn) Read(p []byte) (int, error) {
	for {
		c.host.network.mu.Lock()
		n, until, err := c.take(p)
		changed := c.host.network.changed
		c.host.network.mu.Unlock()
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

// take reads what is due, or says until when there is nothing. The network is locked.
func (c *conn) take(p []byte) (n int, until time.Time, err error) {
	now := time.Now()
	switch {
	case c.closed:
		return 0, until, net.ErrClosed
	case !c.deadline.IsZero() && !now.Before(c.deadline):
		return 0, until, os.ErrDeadlineExceeded
	case len(c.queue) == 0 || c.host.dead || c.host.network.cut[link(c.host.name, c.peer.host.name)]:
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
	err := c.send(nil)
	c.update(func() { c.closed, c.queue = true, nil })
	return err
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.update(func() { c.deadline = t })
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return &net.UnixAddr{Name: c.host.name} }
func (c *conn) RemoteAddr() net.Addr             { return c.peer.LocalAddr() }
