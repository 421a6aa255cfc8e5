package bundle

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// Own is the node's own IP configuration on a network. With the zero value the network is only for
// VMs.
type Own struct {
	Addresses []netip.Prefix // static ones, with the length of their network's prefix
	DHCP      bool
	SLAAC     bool
	Gateways  []netip.Addr // at most one for IPv4 and one for IPv6
	DNS       []netip.Addr
	VLAN      int // tags the node's own frames (see also Network.On); 0: untagged
	// VLANOfNode says that VLAN comes from the key node-vlan.
	VLANOfNode bool
	Routes     []Route
	// AllowedSources lists the subnets that may connect to the management port.
	// The cluster's members always may. An empty list allows everybody.
	AllowedSources []netip.Prefix
}

// Route is a static route.
type Route struct {
	To  netip.Prefix
	Via netip.Addr
}

// String returns the route in the syntax of ringo.yaml.
func (r Route) String() string { return fmt.Sprintf("%v via %v", r.To, r.Via) }

// Any reports whether the node has an address there, or may get one.
func (o *Own) Any() bool { return len(o.Addresses) > 0 || o.DHCP || o.SLAAC }

// HasIPv6 reports whether the node uses SLAAC or a static IPv6 address on the
// network.
func (o *Own) HasIPv6() bool {
	return o.SLAAC || slices.ContainsFunc(o.Addresses, func(a netip.Prefix) bool { return a.Addr().Is6() })
}

// Role is what a network is used for.
type Role string

// Roles.
const (
	RoleManagement Role = "management" // API and web page
	RoleMigration  Role = "migration"  // live migration
	RoleStorage    Role = "storage"    // disks on a SAN
	RoleHeartbeat  Role = "heartbeat"  // cluster heartbeats
	RoleGuests     Role = "guests"     // VMs' NICs
)

// Roles lists all roles.
func Roles() []Role {
	return []Role{RoleManagement, RoleMigration, RoleStorage, RoleHeartbeat, RoleGuests}
}

// Has reports whether the network has a role.
func (n *Network) Has(r Role) bool {
	if len(n.Roles) > 0 {
		return slices.Contains(n.Roles, r)
	}
	return r == RoleGuests || n.Own.Any()
}

const (
	wordDHCP  = "dhcp"
	wordSLAAC = "slaac"

	maxOwn = 16 // addresses or servers of the node on a network

	maxRoutes = 64 // per network
)

// ownKeys are keys of a network.
var ownKeys = []key[Network]{
	// The node's own addresses: `dhcp`, `slaac`, or static ones with their prefix length.
	{"addresses", func(f field, n *Network) {
		for _, e := range f.words(maxOwn) {
			e.own(&n.Own)
		}
	}},
	// One default gateway for each IP version. It must be in the subnet of one
	// of `addresses`, unless that address is a /32 or /128. Default: from DHCP
	// or routers.
	{"gateway", func(f field, n *Network) { n.Own.Gateways = f.unicastAddresses(2) }},
	// The node's static routes. Each router must be in the subnet of one of
	// `addresses`.
	{"routes", func(f field, n *Network) {
		for _, e := range f.words(maxRoutes) {
			e.route(&n.Own)
		}
	}},
	// The node's name servers. Default: from DHCP or routers.
	{"dns", func(f field, n *Network) { n.Own.DNS = f.unicastAddresses(maxOwn) }},
	// The VLAN of the network, for the node and the VMs alike. Beside both
	// `addresses` and uplinks of its own, it is read as `node-vlan`. Default:
	// untagged.
	{"vlan", func(f field, n *Network) { n.Own.VLAN = f.integer(1, MaxVLAN) }},
	// The VLAN of the node's own addresses, on a network whose VMs are
	// untagged. Excludes `vlan` and `on`. Default: untagged.
	{"node-vlan", func(f field, n *Network) { n.Own.VLAN, n.Own.VLANOfNode = f.integer(1, MaxVLAN), true }},
	// The node serves the API on networks with `management`. VMs may have NICs
	// on networks with `guests`. Default: `guests`; with `addresses` all.
	{"roles", func(f field, n *Network) {
		for _, e := range f.words(len(Roles())) {
			n.Roles = append(n.Roles, choice(e, Roles()...))
		}
	}},
	// Who may connect to the page and the API on this network, besides the cluster's nodes. Default: anybody.
	{"allowed-sources", func(f field, n *Network) {
		for _, e := range f.words(MaxAddresses) {
			n.Own.AllowedSources = append(n.Own.AllowedSources, e.peerPrefix())
		}
	}},
}

// route reads a static route, which may also be written SUBNET=ROUTER.
func (f field) route(o *Own) {
	const what = "a subnet and its router, such as 10.8.0.0/16 via 10.9.0.1"
	s, ok := f.scalar(what)
	if !ok {
		return
	}
	subnet, router, _ := strings.Cut(strings.Replace(s, " via ", "=", 1), "=")
	to, badSubnet := netip.ParsePrefix(strings.TrimSpace(subnet))
	via, badRouter := netip.ParseAddr(strings.TrimSpace(router))
	switch {
	case badSubnet != nil || badRouter != nil || !isUnicast(via) || to.Addr().Is4In6():
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	case to.Addr().Is4() != via.Is4():
		f.problem(ErrValue, "found %s; the subnet and its router need the same IP version", quote(s))
	case to != to.Masked():
		f.problem(ErrValue, "found %s; the subnet is %v, and one host is %v/%d", quote(s), to.Masked(), to.Addr(), via.BitLen())
	case to.Bits() == 0:
		f.problem(ErrValue, "found %s; the default route is the key gateway", quote(s))
	case slices.ContainsFunc(o.Routes, func(r Route) bool { return r.To == to }):
		f.problem(ErrDuplicate, "%v has two routes", to)
	default:
		o.Routes = append(o.Routes, Route{to, via})
	}
}

// own reads an address of the node, or its method of autoconfiguration.
func (f field) own(o *Own) {
	const what = "dhcp, slaac, or an address with the length of its network's prefix, such as 192.168.1.5/24"
	s, ok := f.scalar(what)
	if !ok {
		return
	}
	switch strings.ToLower(s) {
	case wordDHCP:
		o.DHCP = true
		return
	case wordSLAAC:
		o.SLAAC = true
		return
	}
	p, err := netip.ParsePrefix(s)
	if err != nil || !isUnicast(p.Addr()) {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
		return
	}
	if p.Addr().Is4() && p.Bits() < 31 && (p.Masked().Addr() == p.Addr() || last(p) == p.Addr()) {
		f.problem(ErrValue, "found %s, which is the network itself or its broadcast address; expected that of one machine in it", quote(s))
		return
	}
	o.Addresses = append(o.Addresses, p)
}

// isUnicast reports whether an address is a unicast address.
func isUnicast(a netip.Addr) bool {
	return a.IsValid() && !a.Is4In6() && a.Zone() == "" && !a.IsUnspecified() && !a.IsMulticast() && !a.IsLoopback()
}

// last is the broadcast address of an IPv4 network.
func last(p netip.Prefix) netip.Addr {
	b := p.Addr().As4()
	for i := range 32 - p.Bits() {
		b[3-i/8] |= 1 << (i % 8)
	}
	return netip.AddrFrom4(b)
}

// unicastAddresses reads a list of unicast addresses.
func (f field) unicastAddresses(limit int) (all []netip.Addr) {
	const what = "the IP address of a machine, such as 192.168.1.1"
	for _, e := range f.words(limit) {
		s, ok := e.scalar(what)
		a, err := netip.ParseAddr(s)
		switch {
		case !ok:
		case err != nil || !isUnicast(a):
			e.problem(ErrValue, "found %s, expected %s", quote(s), what)
		default:
			all = append(all, a)
		}
	}
	return all
}

// checkOwn reports conflicts among a network's keys. lines has the keys that are present.
func (f field) checkOwn(n *Network, lines map[string]int) {
	say := func(key string, format string, args ...any) { f.badKey(lines, key, format, args...) }
	if lines["vlan"]+lines["on"] != 0 {
		f.refuse(lines, "the network is one VLAN, for the node and the VMs alike; give only vlan", "node-vlan")
	}
	if !n.Own.Any() && lines["addresses"] == 0 {
		for _, k := range []string{"gateway", "dns", "vlan", "node-vlan", "routes", "allowed-sources"} {
			switch {
			case lines[k] == 0:
			case k != "vlan":
				say(k, "it is for the node's own addresses, and there are none; add addresses")
			case n.On == "" && len(n.Uplinks) == 0:
				say(k, "a VLAN needs a parent network or uplinks, or else addresses of the node")
			}
		}
		for _, r := range n.Roles {
			if r != "" && r != RoleGuests {
				say("roles", "the node needs an address for %s, and has none; add addresses", r)
				break
			}
		}
	}
	if len(n.Own.AllowedSources) > 0 && n.Own.Any() && !n.Has(RoleManagement) {
		say("allowed-sources", "it is for the page and the API, and the network's roles lack %s", RoleManagement)
	}
	for _, r := range n.Own.Routes {
		if n.Own.Any() && !n.Own.reaches(r.Via) && !(r.Via.Is6() && r.Via.IsLinkLocalUnicast() && n.Own.HasIPv6()) {
			say("routes", "the router %v is in no network of the addresses, so the node cannot reach it", r.Via)
		}
	}
	seen := map[bool]bool{}
	for _, g := range n.Own.Gateways {
		switch {
		case seen[g.Is4()]:
			say("gateway", "found two of one kind; give one for IPv4 and one for IPv6 at most")
		case !g.IsLinkLocalUnicast() && len(n.Own.Addresses) > 0 && !n.Own.reaches(g):
			say("gateway", "%v is in no network of the addresses, so the node cannot reach it; %s", g, onLinkAdvice(g))
		}
		seen[g.Is4()] = true
	}
}

// onLink reports whether a gateway can be used with these addresses: it is in the network of
// one, or one has no network (/32, /128), as hosting providers assign them.
func onLink(addresses []netip.Prefix, gateway netip.Addr) bool {
	return slices.ContainsFunc(addresses, func(p netip.Prefix) bool {
		return p.Contains(gateway) || p.Bits() == gateway.BitLen() && p.Addr().Is4() == gateway.Is4()
	})
}

func onLinkAdvice(gateway netip.Addr) string {
	return fmt.Sprintf("if the gateway is on the link all the same, give the address the length /%d", gateway.BitLen())
}

// reaches reports whether a gateway is on-link for a static address, or could
// be for an address from DHCP or SLAAC.
func (o *Own) reaches(a netip.Addr) bool {
	return o.DHCP && a.Is4() || o.SLAAC && a.Is6() || onLink(o.Addresses, a)
}

// hosts reads names or addresses of time servers.
func (f field) hosts() (all []string) {
	const what = "the name or IP address of a time server, such as pool.ntp.org"
	for _, e := range f.words(8) {
		s, ok := e.scalar(what)
		a, err := netip.ParseAddr(s)
		switch {
		case !ok:
		case len(s) > 253 || !isWord(s) && (err != nil || !isUnicast(a)):
			e.problem(ErrValue, "found %s, expected %s", quote(s), what)
		default:
			all = append(all, s)
		}
	}
	return all
}
