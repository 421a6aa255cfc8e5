package network

import (
	"fmt"
	"net/netip"
	"slices"
	"time"

	"ringo/network/dns"
	"ringo/network/nat"
	"ringo/node/health"
)

// NATStatus is the state of a NAT network.
type NATStatus struct {
	nat.Status
	Via       string       // "" without a way out
	Addresses []netip.Addr // the node's there
	Upstreams []netip.Addr
	DNS       dns.Stats
}

// NAT returns the state of a network's NAT; nil if it has none.
func (w *Network) NAT() *NATStatus {
	g := w.gateway.Load()
	if g == nil {
		return nil
	}
	s := &NATStatus{Status: g.inside.Status(), DNS: g.names.Stats()}
	if via := outsideNetwork(w, g.manager.List()); via != nil {
		s.Via, s.Addresses = via.Name, via.ipv4Addresses()
	}
	for _, u := range g.names.Upstreams() {
		s.Upstreams = append(s.Upstreams, u.Address.Addr())
	}
	return s
}

// Leased returns the addresses that the running guests use on NAT networks, by the names of their VMs.
func (m *Manager) Leased() map[string][]netip.Addr {
	all := map[string][]netip.Addr{}
	for _, w := range m.List() {
		g := w.gateway.Load()
		if g == nil {
			continue
		}
		for _, l := range g.inside.Leases() {
			if l.Running && l.InUse && l.VM != "" {
				all[l.VM] = append(all[l.VM], l.Address)
			}
		}
	}
	return all
}

func (w *Network) ipv4Addresses() (all []netip.Addr) {
	for _, a := range w.Addresses() {
		if a.Addr().Is4() {
			all = append(all, a.Addr())
		}
	}
	return all
}

// natProblems reports the NAT networks whose guests lack a route to the outside, name service, or addresses.
func (m *Manager) natProblems() (problems []health.Problem) {
	all := m.List()
	for _, w := range all {
		g := w.gateway.Load()
		if g == nil {
			continue
		}
		texts := slices.Concat(g.wayOutProblems(w, all), g.leaseProblems())
		for _, text := range texts {
			problems = append(problems, health.Warningf(health.NAT, "network "+w.Name, "the NAT network %s %s", w.Name, text))
		}
	}
	return problems
}

// wayOutProblems returns why guests cannot reach the outside, as sentences without a subject. With nat-via, a network
// without a gateway is assumed to be intended.
func (g *gateway) wayOutProblems(w *Network, all []*Network) (texts []string) {
	say := func(format string, args ...any) { texts = append(texts, fmt.Sprintf(format, args...)) }
	for _, o := range all {
		if at := slices.IndexFunc(o.Addresses(), g.subnet.Overlaps); at >= 0 {
			say("overlaps the subnet of network %s; give it another one than %v", o.Name, g.subnet)
		}
	}
	via := outsideNetwork(w, all)
	if via == nil {
		say("has no way out, since the node has no IPv4 address on a management network; set nat-via")
		return texts
	}
	_, routes := via.own.Routing()
	routed := slices.ContainsFunc(routes, func(r nat.Route) bool { return r.To.Bits() == 0 && r.To.Addr().Is4() })
	switch {
	case len(via.ipv4Addresses()) == 0:
		if time.Since(via.own.started) >= LinkTime {
			say("has no way out, since the node has got no IPv4 address on network %s", via.Name)
		}
	case !routed && w.def.NAT.Via == "":
		say("reaches only the subnet of network %s, which has no IPv4 gateway; give that one a gateway, or set nat-via", via.Name)
	case routed && len(g.names.Upstreams()) == 0:
		say("resolves only the names of its VMs, since the node has no name server; set dns on network %s", via.Name)
	}
	return texts
}

func (g *gateway) leaseProblems() (texts []string) {
	for _, l := range g.inside.Leases() {
		if l.Running && !l.Address.IsValid() {
			texts = append(texts, fmt.Sprintf("has no address for VM %s: %v is full, or its NIC's addresses allow none that is free", l.VM, g.subnet))
		}
	}
	return texts
}
