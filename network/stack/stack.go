package stack

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gvisor.dev/gvisor/pkg/tcpip"

	"ringo/network/dhcp"
)

// restartPause is how long the node is silent after a panic of netstack, so that a
// frame that causes one does not keep the processors busy.
const restartPause = time.Second

// Stack is the node on one network. Any goroutine may use it.
type Stack struct {
	config Config
	counts counts

	mu        sync.Mutex
	core      *core
	static    settings    // from Config or SetStatic
	lease     *dhcp.Lease // nil without one
	settings  settings    // both together
	learned   learned
	listeners map[*listener]struct{}
	closed    bool
	life      context.Context
	end       context.CancelFunc
	workers   sync.WaitGroup
	client    atomic.Pointer[dhcp.Client]

	interceptor Interceptor // may be nil
}

// settings are the addresses that the stack was told to have, and what goes with them.
type settings struct {
	addresses []netip.Prefix
	gateways  []netip.Addr
	routes    []dhcp.Route
	dns       []netip.Addr
	ntp       []netip.Addr
}

// New connects the node to the link.
func New(c Config) (*Stack, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	silenced()
	s := &Stack{config: c, listeners: map[*listener]struct{}{}}
	s.life, s.end = context.WithCancel(context.Background())
	s.static = settings{addresses: c.Addresses, gateways: c.Gateways, routes: c.Routes, dns: c.DNS}
	s.settings = s.static
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.start(); err != nil {
		s.end()
		return nil, err
	}
	if c.DHCP {
		s.startDHCP()
	}
	s.workers.Go(func() { s.announce(c.Addresses, c.Announce) })
	return s, nil
}

// start makes a core and gives it all that the stack has. The lock is held.
func (s *Stack) start() error {
	s.learned = learned{}
	k, err := newCore(&s.config, &s.counts, &ndp{s}, func(reason any, trace []byte) {
		s.config.Log("the TCP/IP stack has failed and is made anew: %v\n%s", reason, trace)
		go s.restart()
	}, s.fromDHCP)
	if err != nil {
		return err
	}
	s.core = k
	s.counts.starts.Add(1)
	if err := k.setAddresses(s.settings.addresses, nil); err != nil {
		k.stop()
		return err
	}
	s.setRoutes()
	for l := range s.listeners {
		if err := l.serve(k); err != nil {
			s.config.Log("%v", err)
		}
	}
	s.connect()
	return nil
}

// restart replaces a core that has failed.
func (s *Stack) restart() {
	select {
	case <-time.After(restartPause):
	case <-s.life.Done():
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	go s.core.stop() // it may wait for locks that nobody opens any more
	if err := s.start(); err != nil {
		s.config.Log("the TCP/IP stack does not start: %v", err)
	}
}

// Close takes the node off the network. Its listeners and connections end.
func (s *Stack) Close() error {
	s.end()
	s.workers.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	s.config.Link.Connect(nil)
	for l := range s.listeners {
		l.shut()
	}
	s.core.stop()
	return nil
}

// SetStatic replaces the static addresses, the gateways, the DNS servers and the routes. Connections of the
// addresses that stay go on. A stack that was made without IPv6 takes no such address.
func (s *Stack) SetStatic(addresses []netip.Prefix, gateways, dns []netip.Addr, routes ...Route) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return errClosed
	}
	added := slices.DeleteFunc(slices.Clone(addresses), func(a netip.Prefix) bool { return slices.Contains(s.static.addresses, a) })
	s.static = settings{addresses: addresses, gateways: gateways, routes: routes, dns: dns}
	err := s.update()
	s.workers.Go(func() { s.announce(added, true) })
	return err
}

// update adds what the lease gives to the static settings, which come first. The lock is held.
func (s *Stack) update() error {
	last, next := s.settings, s.static
	if l := s.lease; l != nil {
		if !slices.Contains(next.addresses, l.Address) {
			next.addresses = slices.Concat(next.addresses, []netip.Prefix{l.Address})
		}
		next.routes, next.dns, next.ntp = slices.Concat(next.routes, l.Routes), slices.Concat(next.dns, l.DNS), l.NTP
		if !slices.ContainsFunc(next.gateways, netip.Addr.Is4) {
			next.gateways = slices.Concat(next.gateways, l.Gateways)
		}
	}
	s.settings = next
	err := s.core.setAddresses(next.addresses, last.addresses)
	s.setRoutes()
	return err
}

// setRoutes gives netstack the networks that are reached directly, and the routers to
// all others. A router is taken to be on the link, whatever its address. The lock is held.
func (s *Stack) setRoutes() {
	var routes []tcpip.Route
	direct := func(p netip.Prefix) {
		routes = append(routes, tcpip.Route{Destination: p, NIC: nic})
	}
	for _, a := range s.settings.addresses {
		direct(a.Masked())
	}
	for _, p := range s.learned.prefixes {
		direct(p)
	}
	if s.core.ipv6 {
		direct(linkLocal)
	}
	for _, r := range s.settings.routes {
		if r.Via.IsValid() {
			routes = append(routes, tcpip.Route{Destination: r.To, Gateway: withoutZone(r.Via), NIC: nic})
		} else {
			direct(r.To)
		}
	}
	for _, g := range slices.Concat(s.settings.gateways, s.learned.routers) {
		routes = append(routes, tcpip.Route{Destination: everywhere(g), Gateway: withoutZone(g), NIC: nic})
	}
	slices.SortStableFunc(routes, func(a, b tcpip.Route) int { return b.Destination.Bits() - a.Destination.Bits() })
	s.core.SetRouteTable(routes)
}

var broadcast = netip.AddrFrom4([4]byte{255, 255, 255, 255})

// Addresses returns the node's current addresses, whether static or assigned.
func (s *Stack) Addresses() []netip.Prefix {
	var list []netip.Prefix
	for _, a := range s.now().AllAddresses()[nic] {
		if a.AddressWithPrefix.Addr() != broadcast { // which netstack counts too
			list = append(list, a.AddressWithPrefix)
		}
	}
	slices.SortStableFunc(list, func(a, b netip.Prefix) int { return a.Addr().Compare(b.Addr()) })
	return list
}

// DNS are the name servers, the preferred one first.
func (s *Stack) DNS() []netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Concat(s.settings.dns, s.learned.dns)
}

// NTP are the time servers that DHCP has told of.
func (s *Stack) NTP() []netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.settings.ntp
}

// Stats returns the counters. They count on while they are read.
func (s *Stack) Stats() Stats {
	all := s.counts.load()
	all.Bulk = s.now().bulk.Stats()
	all.Malformed += all.Bulk.Malformed
	return all
}

func (s *Stack) now() *core {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.core
}

// errClosed is for who uses a stack that was closed.
var errClosed = errors.New("the node has left this network")
