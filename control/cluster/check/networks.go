package check

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode/remedy"
	"ringo/api/v1"
	"ringo/node/health"
	"ringo/node/network"
)

// networks compares the nodes' network definitions, and reports settings that are not in effect. It must run after
// paths and vlans, which fill in r.broken.
func (r *report) networks() string {
	for _, n := range r.answering() {
		for _, p := range n.problems(health.Settings, health.NAT) {
			state := v1.CheckFailed
			if health.Kind(p.Kind) == health.NAT {
				state = v1.CheckWarning
			}
			r.suggest(state, n.name, remedy.CorrectNodeSetting, "%s", p.Text)
		}
	}
	if len(r.checked()) < 2 {
		return ""
	}
	for _, name := range r.networkNames() {
		have := slices.DeleteFunc(r.checked(), func(n *nodeInfo) bool { return n.network(name) == nil })
		r.compareNodes(name, have)
		r.compareKeys(name, slices.DeleteFunc(have, func(n *nodeInfo) bool { return !hasUplink(n.network(name)) }))
	}
	return counted("networks that are alike on "+list(r.checked()), len(r.networkNames()))
}

// compareNodes reports each node that lacks a network, an uplink for it, or an address on it, while other nodes
// have one.
func (r *report) compareNodes(name string, have []*nodeInfo) {
	some := func(f func(*v1.Network) bool) bool {
		return slices.ContainsFunc(have, func(n *nodeInfo) bool { return f(n.network(name)) })
	}
	addressed := func(w *v1.Network) bool { return hasUplink(w) && len(addresses(w)) > 0 }
	for _, n := range r.checked() {
		switch w := n.network(name); {
		case w == nil:
			state := v1.CheckWarning
			if some(func(w *v1.Network) bool { return hasUplink(w) && len(w.Ports) > 0 }) { // a VM or a node uses it
				state = v1.CheckFailed
			}
			r.suggest(state, n.name, remedy.DefineNetworkForCluster, "it lacks the network %s of %s", name, list(have))
		case !hasUplink(w) && some(hasUplink):
			r.suggest(v1.CheckFailed, n.name, remedy.GiveUplink.ForItem(name, n.name), "its network %s has no uplink, unlike that of other nodes", name)
		case !addressed(w) && some(addressed):
			state := v1.CheckWarning
			if slices.ContainsFunc(w.Roles, func(role string) bool { return role != string(bundle.RoleGuests) }) {
				state = v1.CheckFailed
			}
			r.suggest(state, n.name, remedy.GiveAddress.ForItem(name, n.name), "it has no address on the network %s, unlike other nodes", name)
		}
	}
}

// compareKeys reports the settings of a network that differ between nodes. Sites may have their own VLANs and
// subnets, so these differences are only warnings unless a path on the network is broken.
func (r *report) compareKeys(name string, nodes []*nodeInfo) {
	byPaths := v1.CheckWarning
	if r.broken[name] {
		byPaths = v1.CheckFailed
	}
	for _, key := range []struct {
		what, flag, state string
		value             func(*v1.Network) string
	}{
		{"MTUs", "mtu", v1.CheckFailed, func(w *v1.Network) string { return fmt.Sprint(w.MTU) }},
		{"VLANs", "vlan", byPaths, vlanOf},
		{"subnets", "address", byPaths, subnetsOf},
		{"roles", "role", v1.CheckWarning, func(w *v1.Network) string { return strings.Join(w.Roles, "+") }},
	} {
		if text := differences(nodes, func(n *nodeInfo) string { return key.value(n.network(name)) }); text != "" {
			r.suggest(key.state, "", remedy.AlignNetwork.ForItem(name, key.flag), "the %s of the network %s differ: %s", key.what, name, text)
		}
	}
}

func vlanOf(w *v1.Network) string {
	if w.VLAN == 0 {
		return "untagged"
	}
	return fmt.Sprint(w.VLAN)
}

func subnetsOf(w *v1.Network) string {
	var all []string
	for _, a := range addresses(w) {
		all = append(all, a.Masked().String())
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), "+")
}

// duplicates reports each address that a node shares with another node or another machine.
func (r *report) duplicates() string {
	type address struct{ network, host string }
	owners, tested := map[address][]*nodeInfo{}, 0
	r.eachProbe(ownAddress, func(n *nodeInfo, p *probe) {
		owners[address{p.Network, p.Host}] = append(owners[address{p.Network, p.Host}], n)
	})
	r.eachProbe(ownAddress, func(n *nodeInfo, p *probe) {
		switch all := owners[address{p.Network, p.Host}]; {
		case len(all) > 1:
			r.suggest(v1.CheckFailed, "", remedy.GiveDistinctAddresses.For(p.Network),
				"%s have the same address %s on the network %s", list(all), p.Host, p.Network)
		case p.result == nil:
		case p.result.Outcome != v1.PingOK:
			r.add(v1.CheckFailed, n.name, p.result.Fix, "network %s: %s", p.Network, p.result.Text)
		default:
			tested++
		}
	})
	return counted("addresses of nodes for which no other machine answers", tested)
}

// uplinks checks the links and bonds of each node, and warns if heartbeats depend on a single NIC.
func (r *report) uplinks() string {
	count := 0
	for _, n := range r.checked() {
		var heartbeat []string
		for _, w := range n.facts.Networks {
			if hasRole(&w, bundle.RoleHeartbeat) && len(w.Addresses) > 0 {
				heartbeat = append(heartbeat, w.Uplinks...)
			}
			before := len(r.findings)
			if w.Bond != nil {
				count += len(w.Bond.Members)
				r.bond(n, &w)
			}
			for _, p := range n.problems(health.Bond, health.NoLink) { // problems that the node's own monitoring has found
				if p.Object == "network "+w.Name && len(r.findings) == before {
					r.suggest(v1.CheckFailed, n.name, remedy.ShowNetwork.For(w.Name), "%s", p.Text)
				}
			}
		}
		slices.Sort(heartbeat)
		if len(slices.Compact(heartbeat)) == 1 && len(r.nodes) > 1 {
			r.add(v1.CheckWarning, n.name, "add an uplink to the bond, or a second network with the role heartbeat", "its heartbeats depend on the one NIC %s", heartbeat[0])
		}
	}
	return counted("uplinks that work", count)
}

func (r *report) bond(n *nodeInfo, w *v1.Network) {
	var speeds []int
	if w.Bond.Fallback {
		r.add(v1.CheckFailed, n.name, "put its switch ports into an LACP port channel, or remove bond: lacp", "the network %s has no LACP partner, and works as active-backup", w.Name)
	}
	for _, m := range w.Bond.Members {
		bad := func(found, fix string) {
			r.add(v1.CheckFailed, n.name, fix, "the uplink %s of the network %s %s", m.NIC, w.Name, found)
		}
		switch state := network.MemberState(m.State); {
		case state == network.Down:
			bad("has no link", "check its cable and its switch port")
		case state == network.Looped:
			bad("leads back to that network", "check its cable")
		case w.Bond.Fallback:
		case state == network.NoPartner:
			bad("gets no LACPDUs", "check its cable, and that its switch port is in the port channel")
		case state == network.Negotiating, state == network.Standby && w.Bond.Mode == string(bundle.BondLACP):
			bad("is not in the port channel", "check the settings of its switch port, and that all uplinks lead to one switch or MLAG pair")
		}
		if i := slices.IndexFunc(n.facts.NICs, func(c v1.NIC) bool { return c.Name == m.NIC && c.Speed > 0 }); i >= 0 {
			speeds = append(speeds, n.facts.NICs[i].Speed)
		}
	}
	if len(speeds) > 0 && slices.Min(speeds) != slices.Max(speeds) {
		r.suggest(v1.CheckWarning, n.name, remedy.CheckUplinkSpeeds,
			"the uplinks of the network %s have %d and %d Mbit/s", w.Name, slices.Min(speeds), slices.Max(speeds))
	}
}
