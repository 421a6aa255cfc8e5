package stack

import (
	"net/netip"
	"slices"
	"time"

	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/header"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv6"
	"gvisor.dev/gvisor/pkg/tcpip/stack"
)

var linkLocal = netip.MustParsePrefix("fe80::/64")

// maxLearned bounds what is kept of what others on the network say. netstack has such
// bounds for addresses and routers itself.
const maxLearned = 16

// learned is what routers have advertised.
type learned struct {
	prefixes []netip.Prefix
	routers  []netip.Addr
	dns      []netip.Addr
}

// ndp hears from netstack what neighbour discovery has found. netstack holds locks
// meanwhile, so all work is done on goroutines of its own.
type ndp struct{ s *Stack }

var _ ipv6.NDPDispatcher = (*ndp)(nil)

// change works on what was learned, and the routes that follow from it.
func (n *ndp) change(f func(*learned)) {
	go func() {
		n.s.mu.Lock()
		defer n.s.mu.Unlock()
		if !n.s.closed {
			f(&n.s.learned)
			n.s.core.guard(n.s.setRoutes)
		}
	}()
}

func with[T comparable](list []T, v T) []T {
	if slices.Contains(list, v) || len(list) >= maxLearned {
		return list
	}
	return append(list, v)
}

func without[T comparable](list []T, v T) []T {
	return slices.DeleteFunc(list, func(o T) bool { return o == v })
}

// OnDuplicateAddressDetectionResult tells the administrator of an address that another
// machine has.
func (n *ndp) OnDuplicateAddressDetectionResult(_ tcpip.NICID, a netip.Addr, r stack.DADResult) {
	if d, ok := r.(*stack.DADDupAddrDetected); ok {
		n.s.config.Log("the address %s is not used: the machine with the hardware address %s has it too", a, d.HolderLinkAddress)
	}
}

// OnOffLinkRouteUpdated learns a router. Routes to single networks are left out.
func (n *ndp) OnOffLinkRouteUpdated(_ tcpip.NICID, to netip.Prefix, router netip.Addr, _ header.NDPRoutePreference) {
	if to.Bits() == 0 {
		n.change(func(l *learned) { l.routers = with(l.routers, router) })
	}
}

// OnOffLinkRouteInvalidated forgets a router.
func (n *ndp) OnOffLinkRouteInvalidated(_ tcpip.NICID, to netip.Prefix, router netip.Addr) {
	if to.Bits() == 0 {
		n.change(func(l *learned) { l.routers = without(l.routers, router) })
	}
}

// OnOnLinkPrefixDiscovered learns a network that is reached directly.
func (n *ndp) OnOnLinkPrefixDiscovered(_ tcpip.NICID, p netip.Prefix) {
	n.change(func(l *learned) { l.prefixes = with(l.prefixes, p) })
}

// OnOnLinkPrefixInvalidated forgets it.
func (n *ndp) OnOnLinkPrefixInvalidated(_ tcpip.NICID, p netip.Prefix) {
	n.change(func(l *learned) { l.prefixes = without(l.prefixes, p) })
}

// OnAutoGenAddress tells the administrator of a new address.
func (n *ndp) OnAutoGenAddress(_ tcpip.NICID, a netip.Prefix) stack.AddressDispatcher {
	if !linkLocal.Contains(a.Addr()) {
		n.s.config.Log("the node has the address %s, from a router's advertisement", a)
	}
	return nil
}

// OnAutoGenAddressInvalidated tells of one that is gone.
func (n *ndp) OnAutoGenAddressInvalidated(_ tcpip.NICID, a netip.Prefix) {
	n.s.config.Log("the node has the address %s no more: routers do not advertise it", a)
}

// OnRecursiveDNSServerOption learns name servers, and forgets them when their time is 0.
func (n *ndp) OnRecursiveDNSServerOption(_ tcpip.NICID, servers []netip.Addr, life time.Duration) {
	n.change(func(l *learned) {
		for _, a := range servers {
			l.dns = without(l.dns, a)
			if life > 0 {
				l.dns = with(l.dns, a)
			}
		}
	})
}

// The others need nothing to be done.
func (*ndp) OnAutoGenAddressDeprecated(tcpip.NICID, netip.Prefix)                 {}
func (*ndp) OnDNSSearchListOption(tcpip.NICID, []string, time.Duration)           {}
func (*ndp) OnDHCPv6Configuration(tcpip.NICID, ipv6.DHCPv6ConfigurationFromNDPRA) {}
