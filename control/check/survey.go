package check

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
)

// survey is all that is known of the nodes.
type survey struct {
	nodes []*nodeInfo
	// cluster is nil on a single node.
	cluster *v1.Cluster
	// late says that the nodes may not have sent their beacons at the same time.
	late bool
}

// nodeInfo is what is known of one node.
type nodeInfo struct {
	name   string
	status *v1.Node       // nil if it does not answer
	facts  *v1.CheckFacts // nil if it does not give them
	// absent says why one of those is nil; old, that its release has no facts.
	absent string
	old    bool
	// ahead is its clock minus that of the node that checks, give or take uncertainty.
	ahead, uncertainty time.Duration

	probes      []probe
	probeError  string // why some have no result
	heard       []v1.BeaconsHeard
	beaconError string // why heard says nothing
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

// probe is a ping by a node.
type probe struct {
	purpose purpose
	of      string // the peer or the SAN
	v1.NetworkPing
	result *v1.PingResult // nil if it has not run
}

// checked are the nodes that have given their facts.
func (s *survey) checked() []*nodeInfo {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *nodeInfo) bool { return n.facts == nil })
}

// answering are the nodes whose status is known.
func (s *survey) answering() []*nodeInfo {
	return slices.DeleteFunc(slices.Clone(s.nodes), func(n *nodeInfo) bool { return n.status == nil })
}

// networkNames are those of all nodes, in the order of their ringo.yaml.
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

// network returns one of the node's, or nil.
func (n *nodeInfo) network(name string) *v1.Network {
	if i := slices.IndexFunc(n.facts.Networks, func(w v1.Network) bool { return w.Name == name }); i >= 0 {
		return &n.facts.Networks[i]
	}
	return nil
}

// hasUplink reports whether a network, which may be nil, leads out of its node.
func hasUplink(w *v1.Network) bool { return w != nil && len(w.Uplinks) > 0 }

func hasRole(w *v1.Network, r bundle.Role) bool { return slices.Contains(w.Roles, string(r)) }

// addresses are the node's on a network, without the link-local ones of IPv6.
func addresses(w *v1.Network) (all []netip.Prefix) {
	for _, text := range w.Addresses {
		if p, err := netip.ParsePrefix(text); err == nil && (p.Addr().Is4() || !p.Addr().IsLinkLocalUnicast()) {
			all = append(all, p)
		}
	}
	return all
}

// plan returns the probes of a node that has given its facts.
func (s *survey) plan(n *nodeInfo) (all []probe) {
	add := func(why purpose, of, network string, p v1.Ping) {
		all = append(all, probe{purpose: why, of: of, NetworkPing: v1.NetworkPing{Network: network, Ping: p}})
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

// targets are the addresses of a peer in the versions of IP that a node has, but for those that it has itself.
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

// needsBeacons reports whether a network is for guests on two nodes, and pings between those do not test their VLAN.
func needsBeacons(a, b *v1.Network) bool {
	if !hasUplink(a) || !hasUplink(b) || !hasRole(a, bundle.RoleGuests) || !hasRole(b, bundle.RoleGuests) {
		return false
	}
	return a.VLAN != a.GuestVLAN || b.VLAN != b.GuestVLAN || targets(addresses(a), addresses(b)) == nil
}

// beaconNetworks are those on which a node exchanges beacons.
func (s *survey) beaconNetworks(n *nodeInfo) (names []string) {
	for _, w := range n.facts.Networks {
		if slices.ContainsFunc(s.checked(), func(peer *nodeInfo) bool { return peer != n && needsBeacons(&w, peer.network(w.Name)) }) {
			names = append(names, w.Name)
		}
	}
	return names
}
