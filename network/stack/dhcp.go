package stack

import (
	"context"
	"net/netip"
	"runtime/debug"
	"slices"
	"time"

	"gvisor.dev/gvisor/pkg/tcpip/stack"

	"ringo/network/dhcp"
	"ringo/network/ether"
)

// runDHCP keeps a DHCP client alive. It works beside netstack, since it has no address
// to work with.
func (s *Stack) runDHCP() {
	for s.life.Err() == nil {
		s.askDHCP()
		select {
		case <-time.After(restartPause):
		case <-s.life.Done():
		}
	}
}

func (s *Stack) askDHCP() {
	defer func() {
		if reason := recover(); reason != nil {
			s.config.Log("the DHCP client has failed and begins again: %v\n%s", reason, debug.Stack())
		}
	}()
	c := dhcp.New(dhcp.Config{
		MAC: s.config.MAC, Name: s.config.Name, Apply: s.apply, Taken: s.taken, Log: s.config.Log,
		Send: func(frame []byte) {
			s.config.Link.Send([]ether.Frame{{Pieces: [][]byte{frame}, Len: len(frame)}})
		},
	})
	s.client.Store(c)
	defer s.client.Store(nil)
	c.Run(s.life)
}

// fromDHCP takes an answer of a server.
func (s *Stack) fromDHCP(frame []byte) {
	if c := s.client.Load(); c != nil {
		c.Receive(frame)
	}
}

// apply adds what a lease gives to what the configuration says, which comes first.
func (s *Stack) apply(l *dhcp.Lease) {
	c := &s.config
	next := settings{addresses: c.Addresses, gateways: c.Gateways, dns: c.DNS}
	if l != nil {
		next.addresses = slices.Concat(c.Addresses, []netip.Prefix{l.Address})
		next.routes = l.Routes
		next.dns, next.ntp = slices.Concat(c.DNS, l.DNS), l.NTP
		if !slices.ContainsFunc(c.Gateways, netip.Addr.Is4) {
			next.gateways = slices.Concat(c.Gateways, l.Gateways)
		}
	}
	if err := s.set(next); err != nil {
		s.config.Log("%v", err)
	}
}

// announce tells of the static addresses, and of those that another machine has too.
func (s *Stack) announce() {
	for _, a := range s.config.Addresses {
		s.config.Log("the node has the address %v", a)
	}
	for _, a := range s.config.Addresses {
		if a.Addr().Is6() {
			continue // netstack looks itself before it uses one
		}
		if by, taken := s.taken(s.life, a.Addr()); taken {
			s.config.Log("the address %v belongs to the machine %s too: give one of them another, or connections to both break", a.Addr(), by)
		}
	}
}

// taken asks the network whether another machine has an IPv4 address.
func (s *Stack) taken(ctx context.Context, a netip.Addr) (by string, taken bool) {
	k := s.now()
	result := make(chan stack.DADResult, 1)
	begun := false
	k.guard(func() {
		_, err := k.CheckDuplicateAddress(nic, protocolOf(a), addressOf(a), func(r stack.DADResult) { result <- r })
		begun = err == nil
	})
	if !begun {
		return "", false
	}
	select {
	case r := <-result:
		if d, ok := r.(*stack.DADDupAddrDetected); ok {
			return d.HolderLinkAddress.String(), true
		}
	case <-time.After(probeTime): // netstack was restarted meanwhile
	case <-ctx.Done():
	}
	return "", false
}

// probeTime is more than netstack waits for who has an address.
const probeTime = 5 * time.Second
