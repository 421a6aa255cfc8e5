package check

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"ringo/api/bundle"
	"ringo/api/keys"
	"ringo/api/v1"
)

// survey holds everything that a check has learned about the nodes.
type survey struct {
	users keys.Directory
	nodes []*nodeInfo
	// cluster is nil on a single node.
	cluster *v1.Cluster
	// late means that the nodes may not have sent their beacons at the same
	// time.
	late bool
}

// nodeInfo is what is known of one node.
type nodeInfo struct {
	name   string
	status *v1.Node       // nil if it does not answer
	facts  *v1.CheckFacts // nil if it did not return them
	// absent says why status or facts is nil. old means that the node's release cannot report facts.
	absent string
	old    bool
	// ahead is the node's clock minus the checking node's clock, accurate to within uncertainty.
	ahead, uncertainty time.Duration

	probes      []probe
	probeError  string // why some probes have no result
	heard       []v1.BeaconsHeard
	beaconError string // why heard is missing
}

// purpose is what a probe tests.
type purpose int

const (
	ownAddress purpose = iota
	peerPath
	gatewayPath
	portalPort
	portalMTU
)

// probe is a ping that one node sends.
type probe struct {
	purpose purpose
	of      string // the name of the peer or SAN that is pinged
	v1.NetworkPing
	result *v1.PingResult // nil if it has not run
}

// checked returns the nodes whose facts are known.
func (s *survey) checked() []*nodeInfo {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *nodeInfo) bool { return n.facts == nil })
}

// answering returns the nodes whose status is known.
func (s *survey) answering() []*nodeInfo {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *nodeInfo) bool { return n.status == nil })
}

// networkNames returns the names of all nodes' networks, in the order of their
// ringo.yaml.
func (s *survey) networkNames() (names []string) {
	for _, n := range s.checked() {
		for _, w := range n.facts.Networks {
			if !slices.Contains(names, w.Name) {
				names = append(names, w.Name)
			}
		}
	}
	return names
}

// network returns the node's network with the given name, or nil.
func (n *nodeInfo) network(name string) *v1.Network {
	if i := slices.IndexFunc(n.facts.Networks, func(w v1.Network) bool { return w.Name == name }); i >= 0 {
		return &n.facts.Networks[i]
	}
	return nil
}

// hasUplink reports whether a network has an uplink. w may be nil.
func hasUplink(w *v1.Network) bool { return w != nil && len(w.Uplinks) > 0 }

func hasRole(w *v1.Network, r bundle.Role) bool { return slices.Contains(w.Roles, string(r)) }

// addresses returns the node's addresses on a network, except IPv6 link-local ones.
func addresses(w *v1.Network) (all []netip.Prefix) {
	for _, text := range w.Addresses {
		if p, err := netip.ParsePrefix(text); err == nil && (p.Addr().Is4() || !p.Addr().IsLinkLocalUnicast()) {
			all = append(all, p)
		}
	}
	return all
}

// plan returns the probes that a node should run. Its facts must be known.
func (s *survey) plan(n *nodeInfo) (all []probe) {
	add := func(why purpose, of, network string, p v1.Ping) {
		all = append(all, probe{purpose: why, of: of, Network: network, Ping: p})
	}
	for _, w := range n.facts.Networks {
		if !hasUplink(&w) {
			continue
		}
		own := addresses(&w)
		for _, a := range own {
			add(ownAddress, "", w.Name, v1.Ping{Host: a.Addr().String()})
		}
		for _, gateway := range n.facts.Gateways[w.Name] {
			add(gatewayPath, "", w.Name, v1.Ping{Host: gateway, Count: 1})
		}
		for _, peer := range s.checked() {
			if other := peer.network(w.Name); peer != n && hasUplink(other) {
				for _, a := range targets(own, addresses(other)) {
					add(peerPath, peer.name, w.Name, v1.Ping{Host: a.String(), Size: min(w.MTU, other.MTU)})
				}
			}
		}
	}
	for _, p := range n.facts.Portals {
		host, service, _ := net.SplitHostPort(p.Address)
		port, _ := strconv.Atoi(service)
		if n.network(p.Network) != nil {
			add(portalPort, p.SAN, p.Network, v1.Ping{Host: host, Port: port, Count: 1})
			add(portalMTU, p.SAN, p.Network, v1.Ping{Host: host, Size: n.network(p.Network).MTU})
		}
	}
	return all
}

// targets returns the peer's addresses that a node should ping. It omits addresses of an IP version that the node
// lacks, and addresses that the node has itself.
func targets(own, peer []netip.Prefix) (all []netip.Addr) {
	for _, p := range peer {
		a := p.Addr()
		if slices.ContainsFunc(own, func(o netip.Prefix) bool { return o.Addr().Is4() == a.Is4() }) &&
			!slices.ContainsFunc(own, func(o netip.Prefix) bool { return o.Addr() == a }) {
			all = append(all, a)
		}
	}
	return all
}

// needsBeacons reports whether two nodes must test a network with beacons. That is so if guests use it on both,
// and pings between the nodes would not cover the guests' VLAN.
func needsBeacons(a, b *v1.Network) bool {
	if !hasUplink(a) || !hasUplink(b) || !hasRole(a, bundle.RoleGuests) || !hasRole(b, bundle.RoleGuests) {
		return false
	}
	return a.VLAN != a.GuestVLAN || b.VLAN != b.GuestVLAN || targets(addresses(a), addresses(b)) == nil
}

// beaconNetworks returns the networks on which a node must exchange beacons.
func (s *survey) beaconNetworks(n *nodeInfo) (names []string) {
	for _, w := range n.facts.Networks {
		if slices.ContainsFunc(s.checked(), func(peer *nodeInfo) bool { return peer != n && needsBeacons(&w, peer.network(w.Name)) }) {
			names = append(names, w.Name)
		}
	}
	return names
}
