package dhcp

import (
	"net/netip"
	"slices"
	"time"

	"ringo/network/ether"
)

// Lease is an address for some time, and what the server says of the network.
type Lease struct {
	Address  netip.Prefix
	Gateways []netip.Addr // one at most
	Routes   []Route      // other than that by the gateway
	DNS, NTP []netip.Addr
	Server   netip.Addr

	via           ether.MAC // whose frame it came in
	granted       time.Time
	renew, rebind time.Duration // after it was granted
	expire        time.Duration
}

// Route is a static route.
type Route struct {
	To  netip.Prefix
	Via netip.Addr // the zero value: To is on the link
}

// The shortest lease that is taken as it is, and how often a client asks when a server
// is silent while the lease lasts.
const (
	minLease = time.Minute
	minRetry = time.Minute
)

// lease makes one of a server's answer. ok is false if it lacks what a client needs.
func (m *message) lease() (l *Lease, ok bool) {
	bits, ok := m.bits()
	servers := m.addresses(optServer)
	if !ok || len(servers) != 1 || !usable(m.yours) {
		return nil, false
	}
	l = &Lease{
		Address: netip.PrefixFrom(m.yours, bits), Server: servers[0], via: m.from,
		DNS: first(m.addresses(optDNS), 3), NTP: first(m.addresses(optNTP), 4),
		Gateways: first(m.addresses(optRouters), 1),
		granted:  time.Now(),
		expire:   max(m.seconds(optLeaseTime), minLease),
		renew:    m.seconds(optRenewalTime), rebind: m.seconds(optRebindingTime),
	}
	// A default route among the static ones replaces the router option. Without one that
	// option still counts, unlike in RFC 3442: servers are often set up that way.
	replaced := false
	for _, r := range m.routes() {
		switch {
		case r.To.Bits() > 0 || !r.Via.IsValid():
			l.Routes = append(l.Routes, r)
		case !replaced:
			l.Gateways, replaced = []netip.Addr{r.Via}, true
		}
	}
	if l.renew == 0 || l.rebind <= l.renew || l.rebind >= l.expire {
		l.renew, l.rebind = l.expire/2, l.expire/8*7
	}
	return l, true
}

func first(list []netip.Addr, n int) []netip.Addr { return list[:min(len(list), n)] }

// same reports whether nothing has changed for the node.
func (l *Lease) same(o *Lease) bool {
	return l.Address == o.Address && slices.Equal(l.Gateways, o.Gateways) && slices.Equal(l.Routes, o.Routes) &&
		slices.Equal(l.DNS, o.DNS) && slices.Equal(l.NTP, o.NTP)
}

// SavedLease is a lease as a live restart hands it over.
type SavedLease struct {
	Address  netip.Prefix  `json:"address"`
	Gateways []netip.Addr  `json:"gateways,omitempty"`
	Routes   []Route       `json:"routes,omitempty"`
	DNS      []netip.Addr  `json:"dns,omitempty"`
	NTP      []netip.Addr  `json:"ntp,omitempty"`
	Server   netip.Addr    `json:"server"`
	Via      ether.MAC     `json:"via"`
	Granted  time.Time     `json:"granted"`
	Renew    time.Duration `json:"renew"`
	Rebind   time.Duration `json:"rebind"`
	Expire   time.Duration `json:"expire"`
}

// Save returns nil if l is nil.
func (l *Lease) Save() *SavedLease {
	if l == nil {
		return nil
	}
	return &SavedLease{
		Address: l.Address, Gateways: l.Gateways, Routes: l.Routes, DNS: l.DNS, NTP: l.NTP, Server: l.Server, Via: l.via,
		Granted: time.Now().Add(-time.Since(l.granted)), // by the wall clock as it is now, which may have been set since
		Renew:   l.renew, Rebind: l.rebind, Expire: l.expire,
	}
}

// Restore returns nil if s is nil, or has run out.
func (s *SavedLease) Restore() *Lease {
	if s == nil || time.Since(s.Granted) >= s.Expire {
		return nil
	}
	return &Lease{
		Address: s.Address, Gateways: s.Gateways, Routes: s.Routes, DNS: s.DNS, NTP: s.NTP, Server: s.Server, via: s.Via,
		granted: time.Now().Add(-time.Since(s.Granted)), // with a monotonic reading
		renew:   s.Renew, rebind: s.Rebind, expire: s.Expire,
	}
}
