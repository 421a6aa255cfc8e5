package nodesim

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"ringo/internal/wait"
)

// network connects hosts in memory as TCP does. A link that is cut delivers nothing and tells
// nobody; what was sent meanwhile arrives when it is whole again.
type network struct {
	mu        sync.Mutex
	changed   chan struct{} // is closed and replaced when links or hosts change
	cuts      map[[2]netip.Addr]int
	listeners map[netip.AddrPort]*listener
	hosts     map[netip.Addr]*host // those that have power
	resets    map[route]uint16     // connections up to this port of the client are reset
	writes    map[route]int        // towards the client
	sites     map[netip.Addr]string
	far       time.Duration // from one site to another; like sites, it is set before the first connection
	port      uint16        // the last that a client was given
	ended     bool
}

// route is what connections from one machine to one listener share.
type route struct {
	from netip.Addr
	to   netip.AddrPort
}

// host is one boot of a machine.
type host struct {
	net     *network
	address netip.Addr
	latency time.Duration // of what is sent to it
}

func newNetwork() *network {
	return &network{
		changed: make(chan struct{}), cuts: map[[2]netip.Addr]int{}, listeners: map[netip.AddrPort]*listener{},
		hosts: map[netip.Addr]*host{}, resets: map[route]uint16{}, writes: map[route]int{}, sites: map[netip.Addr]string{},
	}
}

// change alters the network under its lock, and wakes who waits for it.
func (n *network) change(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
	close(n.changed)
	n.changed = make(chan struct{})
}

func (n *network) powerOn(address netip.Addr, latency time.Duration) *host {
	h := &host{net: n, address: address, latency: latency}
	n.change(func() { n.hosts[address] = h })
	return h
}

// powerOff silences a host. Its peers' connections are reset when the machine is back.
func (h *host) powerOff() { h.net.change(func() { delete(h.net.hosts, h.address) }) }

// cut stops what a sends to b, until restore is called.
func (n *network) cut(a, b netip.Addr) (restore func()) {
	n.change(func() { n.cuts[[2]netip.Addr{a, b}]++ })
	return func() { n.change(func() { n.cuts[[2]netip.Addr{a, b}]-- }) }
}

// reset ends the connections that a machine has made to a listener.
func (n *network) reset(r route) { n.change(func() { n.resets[r] = n.port }) }

// answered counts the writes of a listener's connections to a machine.
func (n *network) answered(r route) int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.writes[r]
}

func (n *network) noteWrite(from, to netip.AddrPort) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.writes[route{to.Addr(), from}]++
}

// wasReset reports whether reset has ended a connection. The lock is held.
func (n *network) wasReset(client, server netip.AddrPort) bool {
	last, ok := n.resets[route{client.Addr(), server}]
	return ok && client.Port() <= last
}

// end resets all connections.
func (n *network) end() { n.change(func() { n.ended = true }) }

// await waits until a condition holds, which is called with the lock held.
func (n *network) await(cancel <-chan struct{}, condition func() bool) bool {
	for {
		n.mu.Lock()
		ok, changed := n.ended || condition(), n.changed
		n.mu.Unlock()
		if ok {
			return true
		}
		select {
		case <-changed:
		case <-cancel:
			return false
		}
	}
}

// distance is the delay of the link between the sites of two machines; 0 within a site.
func (n *network) distance(a, b netip.Addr) time.Duration {
	if from, to := n.sites[a], n.sites[b]; from == to || from == "" || to == "" {
		return 0
	}
	return n.far
}

// open reports whether packets get from one machine to another. The lock is held.
func (n *network) open(from, to netip.Addr) bool {
	return n.hosts[from] != nil && n.hosts[to] != nil && n.cuts[[2]netip.Addr{from, to}] == 0
}

func (h *host) listen(port uint16) net.Listener {
	l := &listener{host: h, address: netip.AddrPortFrom(h.address, port), conns: make(chan net.Conn, 64), closed: make(chan struct{})}
	h.net.change(func() { h.net.listeners[l.address] = l })
	return l
}

func (h *host) dial(ctx context.Context, _, address string) (net.Conn, error) {
	to, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, err
	}
	n := h.net
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	if handshake := 2 * n.distance(h.address, to.Addr()); handshake > 0 {
		wait.Sleep(ctx, handshake)
	}
	var l *listener
	var from netip.AddrPort
	reached := n.await(ctx.Done(), func() bool {
		if n.hosts[h.address] != h {
			return true
		}
		if !n.open(h.address, to.Addr()) || !n.open(to.Addr(), h.address) {
			return false
		}
		if l = n.listeners[to]; l != nil && l.host != n.hosts[to.Addr()] {
			l = nil
		}
		n.port++
		from = netip.AddrPortFrom(h.address, n.port)
		return true
	})
	if !reached {
		return nil, fmt.Errorf("dial %s: %w", address, ctx.Err())
	}
	if l != nil {
		client, server := connect(h, l.host, from, to)
		if l.offer(server) {
			return client, nil
		}
		_, _ = client.Close(), server.Close()
	}
	return nil, fmt.Errorf("dial %s: connection refused", address)
}

type listener struct {
	host    *host
	address netip.AddrPort
	mu      sync.Mutex
	conns   chan net.Conn
	closed  chan struct{}
}

func (l *listener) offer(c net.Conn) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.closed:
		return false
	default:
	}
	select {
	case l.conns <- c:
		return true
	default:
		return false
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
	l.mu.Lock()
	defer l.mu.Unlock()
	select {
	case <-l.closed:
	default:
		close(l.closed)
	}
	for len(l.conns) > 0 {
		select {
		case c := <-l.conns:
			_ = c.Close()
		default:
		}
	}
	return nil
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.address) }
