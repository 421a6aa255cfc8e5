package memtarget

import (
	"context"
	"fmt"
	"net"
	"sync"
)

// Network connects initiators and portals in memory, so that both can run under
// testing/synctest. The zero value has no portals.
type Network struct{ portals sync.Map }

// backlog is how many connections a portal holds that nobody has accepted.
const backlog = 16

// Listen opens a portal at HOST:PORT, in the place of any earlier one at that address.
func (n *Network) Listen(address string) net.Listener {
	l := &listener{address: portalAddr(address), conns: make(chan net.Conn, backlog)}
	n.portals.Store(address, l)
	return l
}

// Dial connects to a portal, as net.Dialer's DialContext does.
func (n *Network) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if l, ok := n.portals.Load(address); ok {
		if c := l.(*listener).connect(); c != nil {
			return c, nil
		}
	}
	return nil, fmt.Errorf("dial %s: connection refused", address)
}

type listener struct {
	address portalAddr
	conns   chan net.Conn
	mu      sync.Mutex
	closed  bool
}

// connect returns nil if the listener is closed or its backlog is full.
func (l *listener) connect() net.Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || len(l.conns) == backlog {
		return nil
	}
	ours, theirs := net.Pipe()
	l.conns <- theirs
	return ours
}

func (l *listener) Accept() (net.Conn, error) {
	if c, ok := <-l.conns; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return net.ErrClosed
	}
	l.closed = true
	close(l.conns)
	for c := range l.conns {
		_ = c.Close()
	}
	return nil
}

func (l *listener) Addr() net.Addr { return l.address }

type portalAddr string

func (portalAddr) Network() string  { return "tcp" }
func (a portalAddr) String() string { return string(a) }
