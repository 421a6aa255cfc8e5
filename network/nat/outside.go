package nat

import (
	"cmp"
	"net/netip"
	"slices"
	"sync/atomic"

	"ringo/network/dhcp"
	"ringo/network/ether"
)

// Route leads to a subnet by a router, or directly if Via is the zero value.
type Route = dhcp.Route

// Service is a port of TCP or UDP.
type Service struct {
	Protocol uint16 // as wide as Port, for a faster map
	Port     uint16
}

// An Outside is a network on which guests' packets leave with the node's address.
type Outside struct {
	router    *Router
	id        uint16
	link      link
	listening atomic.Pointer[[]Service]

	// Under the router's lock.
	addresses  []addr
	broadcasts []addr
	routes     []route // the narrowest first
	reserved   []uint16
	neighbours neighbours
	limiter    limiter
}

type route struct {
	subnet
	via addr // 0: the destination is on the link
	own addr // the node's source address on this route
}

// AddOutside adds the node's own port on a network. From then on, frames for that port must go through Input. listening
// is as for SetListening.
func (r *Router) AddOutside(port ether.Port, mac ether.MAC, listening ...Service) *Outside {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := &Outside{router: r, id: 1, link: link{port: port, mac: mac}}
	o.SetListening(listening)
	for slices.ContainsFunc(r.outsides, func(other *Outside) bool { return other.id == o.id }) {
		o.id++
	}
	r.outsides = append(r.outsides, o)
	return o
}

// SetListening lists the node's own services, whose ports no forward uses. Their frames do not wait for the router.
func (o *Outside) SetListening(all []Service) { o.listening.Store(&all) }

// Close forgets an Outside that no Inside uses.
func (o *Outside) Close() {
	r := o.router
	r.mu.Lock()
	defer r.mu.Unlock()
	r.outsides = slices.DeleteFunc(r.outsides, func(other *Outside) bool { return other == o })
}

// Configure sets the node's addresses and routes, and ignores the IPv6 ones. Connections that use a removed address
// end.
func (o *Outside) Configure(addresses []netip.Prefix, routes []Route) {
	addresses = slices.DeleteFunc(slices.Clone(addresses), func(p netip.Prefix) bool { return !p.Addr().Is4() })
	var own, broadcasts []addr
	var table []route
	for _, p := range addresses {
		s, a := subnetFrom(p), addrFrom(p.Addr())
		own, table = append(own, a), append(table, route{subnet: s, own: a})
		if p.Bits() < 31 {
			broadcasts = append(broadcasts, s.broadcast())
		}
	}
	for _, x := range routes {
		if len(own) > 0 && x.To.Addr().Is4() {
			near := slices.IndexFunc(addresses, func(p netip.Prefix) bool { return p.Contains(x.Via) })
			table = append(table, route{subnetFrom(x.To), addrFrom(x.Via), own[max(near, 0)]})
		}
	}
	slices.SortStableFunc(table, func(a, b route) int { return cmp.Compare(b.mask, a.mask) })
	mtu, r := o.link.port.Features().MTU, o.router
	r.mu.Lock()
	defer r.mu.Unlock()
	changed := !slices.Equal(own, o.addresses)
	o.addresses = own
	o.broadcasts = broadcasts
	o.routes = table
	o.link.mtu = mtu
	if changed {
		r.sweep()
	}
}

// Reserve keeps guests off some source ports. The node's connections that are older than NAT may still use these ports.
func (o *Outside) Reserve(ports []uint16) {
	o.router.mu.Lock()
	defer o.router.mu.Unlock()
	o.reserved = slices.Sorted(slices.Values(ports))
}

func (o *Outside) owns(a addr) bool { return slices.Contains(o.addresses, a) }

// routeTo returns the route to an address, or nil if there is none. o may be nil.
func (o *Outside) routeTo(a addr) *route {
	for i := 0; o != nil && i < len(o.routes); i++ {
		if o.routes[i].contains(a) {
			return &o.routes[i]
		}
	}
	return nil
}
