package bundle

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// NAT makes the node the router, DHCP server and name server of a network. The
// zero value means no NAT.
type NAT struct {
	Subnet   netip.Prefix
	Via      string // the egress network; "": see WayOut
	Forwards []Forward
}

// Enabled reports whether the network has NAT.
func (n *NAT) Enabled() bool { return n.Subnet.IsValid() }

// Gateway returns the node's address in the subnet, which is the first host
// address.
func (n *NAT) Gateway() netip.Addr { return n.Subnet.Addr().Next() }

// Forward is a port forwarding: connections to a port of the node go to a
// guest.
type Forward struct {
	Protocol uint8 // the IP protocol number of TCP or UDP
	Port     uint16
	VM       string     // the target, unless Address is valid
	Address  netip.Addr // in the subnet
	To       uint16     // the guest's port
	More     uint16     // so many ports after Port lead to those after To
}

// Service returns the protocol and the ports on the node's side, such as tcp/2222 or udp/5000-5099.
func (f Forward) Service() string {
	if f.Protocol == protocolUDP {
		return "udp/" + f.portsFrom(f.Port)
	}
	return "tcp/" + f.portsFrom(f.Port)
}

func (f Forward) portsFrom(first uint16) string {
	if f.More == 0 {
		return fmt.Sprint(first)
	}
	return fmt.Sprint(first, "-", first+f.More)
}

// String returns the forward in the syntax of ringo.yaml.
func (f Forward) String() string {
	target := f.VM
	if f.Address.IsValid() {
		target = f.Address.String()
	}
	return f.Service() + "=" + target + ":" + f.portsFrom(f.To)
}

// covers reports whether the forward takes any of some ports of the node.
func (f Forward) covers(protocol uint8, first, last uint16) bool {
	return f.Protocol == protocol && f.Port <= last && first <= f.Port+f.More
}

// Overlaps reports whether two forwards take the same port of the node.
func (f Forward) Overlaps(o Forward) bool { return f.covers(o.Protocol, o.Port, o.Port+o.More) }

// Ports that the node uses itself.
const (
	ManagementPort = 443
	ClusterPort    = 7443
	dhcpClientPort = 68
	// On the egress network of a NAT, the node's own connections take their
	// source ports from this range.
	FirstSourcePort, LastSourcePort = 10000, 23999
)

const (
	maxForwards = 256 // per network
	// maxRangePorts is how many ports the ranges of all networks may add. It leaves the guests' own connections more ports
	// than the node tracks connections.
	maxRangePorts          = 8000
	minNATBits, maxNATBits = 16, 30
)

// natKeys are the keys of a network that configure NAT.
var natKeys = []key[Network]{
	// An IPv4 subnet from /16 to /30, in which guests get DHCP, DNS and
	// outbound connections. Its first address is their gateway. Excludes
	// `uplinks`, `on` and `addresses`.
	{"nat", func(f field, n *Network) { n.NAT.Subnet = f.natSubnet() }},
	// The network through which the guests' traffic leaves, with the node's
	// address there as its source. Default: the first with `management` and a
	// gateway.
	{"nat-via", func(f field, n *Network) { n.NAT.Via = f.word(63) }},
	// Ports of the node's address on `nat-via` that are forwarded to a guest,
	// given by VM name or address: `tcp/2222=web:22`, or a range such as
	// `udp/5000-5099=pbx`.
	{"forwards", func(f field, n *Network) {
		for _, e := range f.words(maxForwards) {
			e.forward(&n.NAT)
		}
	}},
}

func (f field) natSubnet() netip.Prefix {
	const what = "the IPv4 subnet for the guests, such as 192.168.50.0/24"
	s, ok := f.scalar(what)
	p, err := netip.ParsePrefix(s)
	switch a := p.Addr(); {
	case !ok:
	case err != nil || !a.Is4() || !a.IsGlobalUnicast() || a.As4()[0] == 0 || a.As4()[0] >= 240:
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	case p.Bits() < minNATBits || p.Bits() > maxNATBits:
		f.problem(ErrValue, "found %s, expected a prefix length from %d to %d", quote(s), minNATBits, maxNATBits)
	case p != p.Masked():
		f.problem(ErrValue, "found %s; the subnet is %v, and its gateway always %v", quote(s), p.Masked(), p.Masked().Addr().Next())
	default:
		return p
	}
	return netip.Prefix{}
}

// parsePorts reads PORT or FIRST-LAST.
func parsePorts(s string) (first, more uint16, ok bool) {
	from, to, isRange := strings.Cut(s, "-")
	if !isRange {
		to = from
	}
	a, badFirst := strconv.ParseUint(from, 10, 16)
	b, badLast := strconv.ParseUint(to, 10, 16)
	return uint16(a), uint16(b - a), badFirst == nil && badLast == nil && a > 0 && b >= a
}

// ParseForward reads PROTOCOL/PORTS=TARGET:PORTS. The target's ports default to the node's. For a range, their first is enough.
func ParseForward(s string) (x Forward, ok bool) {
	service, target, _ := strings.Cut(s, "=")
	protocol, outer, _ := strings.Cut(strings.TrimSpace(service), "/")
	host, inner, hasPort := strings.Cut(strings.TrimSpace(target), ":")
	if !hasPort {
		inner = outer
	}
	port, more, outerOK := parsePorts(outer)
	to, innerMore, innerOK := parsePorts(inner)
	x = Forward{Protocol: protocols[strings.ToLower(protocol)], Port: port, To: to, More: more}
	if strings.Contains(host, ".") && strings.Trim(host, "0123456789.") == "" {
		x.Address, _ = netip.ParseAddr(host)
	} else if isWord(host) && len(host) <= 63 {
		x.VM = host
	}
	ports := outerOK && innerOK && (innerMore == 0 || innerMore == more) && int(to)+int(more) <= math.MaxUint16
	return x, ports && (x.Protocol == protocolTCP || x.Protocol == protocolUDP) && (x.VM != "" || x.Address.IsValid())
}

func (f field) forward(n *NAT) {
	const what = "the node's port and a guest's, such as tcp/2222=web:22, udp/5353=192.168.50.10:53 or udp/5000-5099=pbx"
	s, isScalar := f.scalar(what)
	switch x, ok := ParseForward(s); {
	case !isScalar:
	case !ok:
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	case x.covers(x.Protocol, FirstSourcePort, LastSourcePort):
		f.problem(ErrValue, "found %s; the node's own connections come from the ports %d to %d, so choose another", quote(s), FirstSourcePort, LastSourcePort)
	case x.covers(protocolUDP, dhcpClientPort, dhcpClientPort):
		f.problem(ErrValue, "found %s; the node uses udp/%d itself, so choose another port", quote(s), dhcpClientPort)
	case slices.ContainsFunc(n.Forwards, x.Overlaps):
		f.problem(ErrDuplicate, "%s has two forwards", x.Service())
	default:
		n.Forwards = append(n.Forwards, x)
		if f.d.forwards == nil {
			f.d.forwards = map[Forward]string{}
		}
		f.d.forwards[x] = s
		f.d.later = append(f.d.later, func() {
			if a := x.Address; a.IsValid() && n.Enabled() && !n.IsForGuests(a) {
				f.problem(ErrValue, "found %s; the guests of %v have the addresses from %v to %v", quote(s), n.Subnet, n.Gateway().Next(), last(n.Subnet).Prev())
			}
		})
	}
}

// NodeServices returns the ports on which the node listens on the network. Only their Protocol and Port are set.
func (n *Network) NodeServices() (all []Forward) {
	if n.Has(RoleManagement) || n.Has(RoleMigration) {
		all = append(all, Forward{Protocol: protocolTCP, Port: ManagementPort})
	}
	if n.Has(RoleHeartbeat) {
		all = append(all, Forward{Protocol: protocolTCP, Port: ClusterPort}, Forward{Protocol: protocolUDP, Port: ClusterPort})
	}
	return all
}

// checkForwards refuses the ports on which the node listens on the egress network, and too many ports.
func (f field) checkForwards(b *Bundle, n *Network, lines map[string]int) {
	egress := &Network{Roles: Roles()} // if there is none yet, it may get any role
	ports := 0
	for i := range b.Networks {
		if b.Networks[i].Name == n.NAT.WayOut(b.Networks) {
			egress = &b.Networks[i]
		}
		for _, x := range b.Networks[i].NAT.Forwards {
			ports += int(x.More)
		}
	}
	for _, x := range n.NAT.Forwards {
		if i := slices.IndexFunc(egress.NodeServices(), x.Overlaps); i >= 0 {
			f.badKey(lines, "forwards", "found %s; the node uses %s itself, so choose another port, or a nat-via whose only role is %s",
				quote(f.d.forwards[x]), egress.NodeServices()[i].Service(), RoleGuests)
		}
	}
	if ports > maxRangePorts && slices.ContainsFunc(n.NAT.Forwards, func(x Forward) bool { return x.More > 0 }) {
		f.badKey(lines, "forwards", "the ranges of all networks have over %d ports; make them smaller", maxRangePorts)
	}
}

// IsForGuests reports whether a guest may use the address a. It must be in the
// subnet, and not be the network, gateway or broadcast address.
func (n *NAT) IsForGuests(a netip.Addr) bool {
	return n.Subnet.Contains(a) && n.Gateway().Less(a) && a != last(n.Subnet)
}

// hasIPv4 reports whether the node has an IPv4 address, or may get one.
func (o *Own) hasIPv4() bool {
	return o.DHCP || slices.ContainsFunc(o.Addresses, func(a netip.Prefix) bool { return a.Addr().Is4() })
}

// WayOut returns the name of the egress network, through which the guests'
// traffic leaves. That is Via, if it is set. Otherwise it is the first
// management network with DHCP or an IPv4 gateway, or failing that the first
// one with an IPv4 address. WayOut returns "" if there is no such network.
func (n *NAT) WayOut(all []Network) string {
	name := n.Via
	for i := 0; i < len(all) && n.Via == ""; i++ {
		switch w := &all[i]; {
		case !w.Has(RoleManagement) || !w.Own.hasIPv4():
		case w.Own.DHCP || slices.ContainsFunc(w.Own.Gateways, netip.Addr.Is4):
			return w.Name
		case name == "":
			name = w.Name
		}
	}
	return name
}

// checkNAT reports conflicts of a network's NAT with its other keys and with other networks.
func (f field) checkNAT(b *Bundle, n Network, lines map[string]int) {
	if lines["nat"] == 0 {
		f.refuse(lines, "it is for a network with NAT; add nat with the guests' subnet", "nat-via", "forwards")
		return
	}
	f.refuse(lines, "a network with nat is private to its node; nat-via names the network that is its way out", "uplinks", "on")
	f.refuse(lines, "on a network with nat the node is only the gateway, and has the subnet's first address", "addresses")
	f.refuse(lines, "guests use the gateway and the name servers of the network that is their way out; set it there", "gateway", "dns")
	lines["gateway"], lines["dns"] = 0, 0 // checkOwn would ask for addresses
	f.d.later = append(f.d.later, func() {
		f.checkVia(b, &n, lines)
		f.checkForwards(b, &n, lines)
		earlier := true
		for i := range b.Networks {
			o := &b.Networks[i]
			if earlier = earlier && o.Name != n.Name; earlier && o.NAT.Enabled() {
				f.checkOtherNAT(b, &n, o, lines)
			}
			if at := slices.IndexFunc(o.Own.Addresses, n.NAT.Subnet.Overlaps); at >= 0 && o.Name != n.Name {
				f.badKey(lines, "nat", "%v overlaps the node's %v on network %s; choose another subnet", n.NAT.Subnet, o.Own.Addresses[at], o.Name)
			}
		}
	})
}

func (f field) checkVia(b *Bundle, n *Network, lines map[string]int) {
	via := n.NAT.Via
	switch at := slices.IndexFunc(b.Networks, func(o Network) bool { return o.Name == via }); {
	case via == "":
	case at < 0:
		f.badKey(lines, "nat-via", "the way out of network %s is %s, which networks does not define", n.Name, quote(via))
	case !b.Networks[at].Own.hasIPv4():
		f.badKey(lines, "nat-via", "the node has no IPv4 address on network %s, with which the guests of %s could leave", via, n.Name)
	case !b.Networks[at].Has(RoleManagement) && !b.Networks[at].Has(RoleGuests):
		f.badKey(lines, "nat-via", "network %s is only for the node's storage, migration or heartbeats; name one with the role %s or %s", via, RoleManagement, RoleGuests)
	}
}

func (f field) checkOtherNAT(b *Bundle, n, o *Network, lines map[string]int) {
	if n.NAT.Subnet.Overlaps(o.NAT.Subnet) {
		f.badKey(lines, "nat", "%v overlaps %v of network %s; choose another subnet", n.NAT.Subnet, o.NAT.Subnet, o.Name)
	}
	for _, x := range n.NAT.Forwards {
		if slices.ContainsFunc(o.NAT.Forwards, x.Overlaps) && n.NAT.WayOut(b.Networks) == o.NAT.WayOut(b.Networks) {
			f.badKey(lines, "forwards", "network %s forwards %s already", o.Name, x.Service())
		}
	}
}
