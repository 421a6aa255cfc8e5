package memnet

import (
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"syscall"
	"time"

	"ringo/internal/wait"
)

const (
	dialTimeout = time.Minute
	backlogSize = 64 // Dial waits while a listener has this many connections to accept
)

// Host is one boot of a machine.
type Host struct {
	net     *Network
	name    string
	latency time.Duration
	halted  bool
}

// PowerOn boots a host. Data between two hosts takes the smaller of their latencies, or the delay
// of their link if that is longer.
func (n *Network) PowerOn(name string, latency time.Duration) *Host {
	h := &Host{net: n, name: name, latency: latency}
	n.change(func() { n.hosts[name] = h })
	return h
}

// PowerOff resets the host's ends of its connections. Its peers receive nothing more, and their
// ends are reset when the host has booted again.
func (h *Host) PowerOff() { h.net.change(func() { delete(h.net.hosts, h.name) }) }

// Halt stops the host from sending and receiving. Data that it has sent still arrives, and no
// connection is reset, even by its next boot.
func (h *Host) Halt() { h.net.change(func() { h.halted = true }) }

// Listen opens a port, replacing its earlier listener.
func (h *Host) Listen(port int) net.Listener { return h.listen(h.address(port)) }

func (h *Host) address(port int) string { return net.JoinHostPort(h.name, strconv.Itoa(port)) }

func (h *Host) listen(address string) net.Listener {
	l := &listener{h, address, &backlog{conns: make(chan *Conn, backlogSize), closed: make(chan struct{})}}
	h.net.change(func() { h.net.listeners[address] = l })
	return l
}

// Dial has the signature of net.Dialer.DialContext. It waits up to a minute for a host that is off
// or cut off. The connection is a *Conn.
func (h *Host) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if delay := h.net.Delay(h.name, HostOf(address)); delay > 0 {
		wait.Sleep(ctx, 2*delay)
	}
	for ctx.Err() == nil {
		l, server, retry := h.connect(address)
		if retry == nil {
			if l == nil || !l.offer(ctx, server) {
				return nil, refused(address)
			}
			return server.peer, nil
		}
		select {
		case <-retry:
		case <-ctx.Done():
		}
	}
	return nil, fmt.Errorf("dial %s: %w", address, ctx.Err())
}

// connect returns the listener at an address and its end of a new connection, or nil if there is
// none. If the host is unreachable, it returns a channel that is closed when that may have changed.
func (h *Host) connect(address string) (l *listener, server *Conn, retry <-chan struct{}) {
	n, peer := h.net, HostOf(address)
	n.lock()
	defer n.mu.Unlock()
	if n.closed || !h.halted && n.hosts[h.name] != h {
		return nil, nil, nil
	}
	if h.halted || !n.open(h.name, peer) || !n.open(peer, h.name) {
		return nil, nil, n.changed
	}
	n.dials++
	if l = n.listeners[address]; l == nil || l.host != n.hosts[peer] {
		return nil, nil, nil
	}
	r := n.route(h.name, address)
	client, server := newConn(h, h.address(n.dials%(1<<16)), r, n.dials), newConn(l.host, address, r, n.dials)
	client.peer, server.peer, server.accepted = server, client, true
	return l, server, nil
}

func refused(address string) error { return fmt.Errorf("dial %s: %w", address, syscall.ECONNREFUSED) }

type listener struct {
	host    *Host
	address string
	*backlog
}

func (l *listener) Addr() net.Addr { return addrOf(l.address) }

// backlog holds the connections that a listener and its aliases have not accepted yet.
type backlog struct {
	conns  chan *Conn
	closed chan struct{}
	once   sync.Once
}

// offer reports whether the connection was queued.
func (b *backlog) offer(ctx context.Context, c *Conn) bool {
	if isClosed(b.closed) {
		return false
	}
	select {
	case b.conns <- c:
		if isClosed(b.closed) {
			b.drain()
		}
		return true
	case <-b.closed:
	case <-ctx.Done():
	}
	return false
}

func (b *backlog) Accept() (net.Conn, error) {
	select {
	case c := <-b.conns:
		return c, nil
	case <-b.closed:
		return nil, net.ErrClosed
	}
}

func (b *backlog) Close() error {
	b.once.Do(func() { close(b.closed) })
	b.drain()
	return nil
}

func (b *backlog) drain() {
	for {
		select {
		case c := <-b.conns:
			_ = c.Close()
		default:
			return
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
