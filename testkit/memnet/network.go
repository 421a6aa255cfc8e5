package memnet

import (
	"context"
	"math"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

// Unlimited is the Window with which Write never waits.
const Unlimited = math.MaxInt

// Network connects hosts. The zero value has none, and is ready to use.
type Network struct {
	// Window is how many unread bytes each direction of a connection buffers.
	// With 0, Write waits for the reader, as with net.Pipe. Set it before the
	// first connection.
	Window int
	// Rate limits each direction of each connection, in bytes per second; 0: no limit.
	Rate atomic.Int64

	mu        sync.Mutex       // protects the fields below, and the state of hosts and connections
	changed   chan struct{}    // closed and replaced when a link or a host changes
	hosts     map[string]*Host // the hosts that have power
	listeners map[string]*listener
	cuts      map[link]int
	delays    map[link]time.Duration
	routes    map[link]*route // from a host to a listener's address
	dials     int
	closed    bool
}

// link is one direction between two hosts.
type link struct{ from, to string }

// route is the state shared by the connections from one host to one address.
type route struct {
	resetUpTo int // connections with a number up to this one are reset
	replies   int
}

func (n *Network) lock() {
	n.mu.Lock()
	if n.changed == nil {
		n.changed, n.hosts, n.listeners = make(chan struct{}), map[string]*Host{}, map[string]*listener{}
		n.cuts, n.delays, n.routes = map[link]int{}, map[link]time.Duration{}, map[link]*route{}
	}
}

// change calls f under the lock, and wakes all waiting calls.
func (n *Network) change(f func()) {
	n.lock()
	defer n.mu.Unlock()
	f()
	close(n.changed)
	n.changed = make(chan struct{})
}

// Listen opens an address, replacing its earlier listener. It powers the host on if necessary.
func (n *Network) Listen(address string) net.Listener { return n.host(HostOf(address)).listen(address) }

// Alias adds a second address to the listener at address.
func (n *Network) Alias(address, alias string) {
	h := n.host(HostOf(alias))
	n.change(func() { n.listeners[alias] = &listener{h, alias, n.listeners[address].backlog} })
}

// Dial is DialFrom the host 127.0.0.1, with the signature of net.Dialer.DialContext.
func (n *Network) Dial(ctx context.Context, _, address string) (net.Conn, error) {
	return n.DialFrom(ctx, "127.0.0.1", address)
}

// DialFrom connects from a host, which it powers on if necessary. Unlike Host.Dial it does not wait
// for an unknown peer. The connection is a *Conn.
func (n *Network) DialFrom(ctx context.Context, host, address string) (net.Conn, error) {
	n.lock()
	l := n.listeners[address]
	n.mu.Unlock()
	if l == nil {
		return nil, refused(address)
	}
	return n.host(host).Dial(ctx, "tcp", address)
}

// host returns a host, which it powers on if necessary.
func (n *Network) host(name string) *Host {
	n.lock()
	defer n.mu.Unlock()
	if n.hosts[name] == nil {
		n.hosts[name] = &Host{net: n, name: name}
	}
	return n.hosts[name]
}

// Cut holds back what one host sends to another until restore is called. Neither gets an error.
// Cuts of the same link may overlap.
func (n *Network) Cut(from, to string) (restore func()) {
	n.change(func() { n.cuts[link{from, to}]++ })
	return func() { n.change(func() { n.cuts[link{from, to}]-- }) }
}

// SetDelay sets the one-way delay between two hosts, in both directions. Dial takes one round trip.
func (n *Network) SetDelay(a, b string, d time.Duration) {
	n.lock()
	defer n.mu.Unlock()
	n.delays[link{a, b}], n.delays[link{b, a}] = d, d
}

// Delay returns what SetDelay has set.
func (n *Network) Delay(a, b string) time.Duration {
	n.lock()
	defer n.mu.Unlock()
	return n.delays[link{a, b}]
}

// Reset resets the connections that a host has made to an address.
func (n *Network) Reset(host, address string) {
	n.change(func() { n.route(host, address).resetUpTo = n.dials })
}

// Replies returns the number of writes by the server on the connections from a host to an address.
func (n *Network) Replies(host, address string) int {
	n.lock()
	defer n.mu.Unlock()
	return n.route(host, address).replies
}

// Close resets all connections, and refuses new ones.
func (n *Network) Close() { n.change(func() { n.closed = true }) }

// route returns the state of the connections from a host to an address. The caller holds n.mu.
func (n *Network) route(host, address string) *route {
	key := link{host, address}
	if n.routes[key] == nil {
		n.routes[key] = &route{}
	}
	return n.routes[key]
}

// open reports whether packets get from one host to another. The caller holds n.mu.
func (n *Network) open(from, to string) bool {
	a, b := n.hosts[from], n.hosts[to]
	return a != nil && b != nil && !a.halted && !b.halted && n.cuts[link{from, to}] == 0
}

// HostOf returns the host of an address.
func HostOf(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		return host
	}
	return address
}

func addrOf(address string) net.Addr {
	if a, err := netip.ParseAddrPort(address); err == nil {
		return net.TCPAddrFromAddrPort(a)
	}
	return namedAddr(address)
}

type namedAddr string

func (namedAddr) Network() string  { return "tcp" }
func (a namedAddr) String() string { return string(a) }
