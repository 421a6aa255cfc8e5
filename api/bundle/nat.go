package bundle

import (
	"fmt"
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
}

// Service returns the protocol and port on the node's side, such as tcp/2222.
func (f Forward) Service() string {
	if f.Protocol == protocolUDP {
		return fmt.Sprint("udp/", f.Port)
	}
	return fmt.Sprint("tcp/", f.Port)
}

// String returns the forward in the syntax of ringo.yaml.
func (f Forward) String() string {
	if f.Address.IsValid() {
		return fmt.Sprintf("%s=%v:%d", f.Service(), f.Address, f.To)
	}
	return fmt.Sprintf("%s=%s:%d", f.Service(), f.VM, f.To)
}

// Ports that the node uses itself, and that cannot be forwarded.
const (
	ManagementPort = 443
	ClusterPort    = 7443
	dhcpClientPort = 68
	// On the egress network of a NAT, the node's own connections take their
	// source ports from this range.
	FirstSourcePort, LastSourcePort = 10000, 23999
)

const (
	maxForwards            = 256 // per network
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
	// given by VM name or address: `tcp/2222=web:22`.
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

// ParseForward reads PROTOCOL/PORT=TARGET:PORT. The second port defaults to the first.
func ParseForward(s string) (x Forward, ok bool) {
	service, target, _ := strings.Cut(s, "=")
	protocol, port, _ := strings.Cut(strings.TrimSpace(service), "/")
	host, to, hasPort := strings.Cut(strings.TrimSpace(target), ":")
	if !hasPort {
		to = port
	}
	outer, badOuter := strconv.ParseUint(port, 10, 16)
	inner, badInner := strconv.ParseUint(to, 10, 16)
	x = Forward{Protocol: protocols[strings.ToLower(protocol)], Port: uint16(outer), To: uint16(inner)}
	if strings.Contains(host, ".") && strings.Trim(host, "0123456789.") == "" {
		x.Address, _ = netip.ParseAddr(host)
	} else if isWord(host) && len(host) <= 63 {
		x.VM = host
	}
	ports := badOuter == nil && badInner == nil && outer > 0 && inner > 0
	return x, ports && (x.Protocol == protocolTCP || x.Protocol == protocolUDP) && (x.VM != "" || x.Address.IsValid())
}

func (f field) forward(n *NAT) {
	const what = "the node's port and a guest's, such as tcp/2222=web:22 or udp/5353=192.168.50.10:53"
	s, isScalar := f.scalar(what)
	switch x, ok := ParseForward(s); {
	case !isScalar:
	case !ok:
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	case x.Port >= FirstSourcePort && x.Port <= LastSourcePort:
		f.problem(ErrValue, "found %s; the node's own connections come from the ports %d to %d, so choose another", quote(s), FirstSourcePort, LastSourcePort)
	case x.Port == ClusterPort, x.Service() == fmt.Sprint("tcp/", ManagementPort), x.Service() == fmt.Sprint("udp/", dhcpClientPort):
		f.problem(ErrValue, "found %s; the node uses %s itself, so choose another port", quote(s), x.Service())
	case slices.ContainsFunc(n.Forwards, x.samePort):
		f.problem(ErrDuplicate, "%s has two forwards", x.Service())
	default:
		n.Forwards = append(n.Forwards, x)
		f.d.later = append(f.d.later, func() {
			if a := x.Address; a.IsValid() && n.Enabled() && !n.IsForGuests(a) {
				f.problem(ErrValue, "found %s; the guests of %v have the addresses from %v to %v", quote(s), n.Subnet, n.Gateway().Next(), last(n.Subnet).Prev())
			}
		})
	}
}

func (f Forward) samePort(o Forward) bool { return f.Protocol == o.Protocol && f.Port == o.Port }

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
		if slices.ContainsFunc(o.NAT.Forwards, x.samePort) && n.NAT.WayOut(b.Networks) == o.NAT.WayOut(b.Networks) {
			f.badKey(lines, "forwards", "network %s forwards %s already", o.Name, x.Service())
		}
	}
}
