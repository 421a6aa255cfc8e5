package network

import (
	"net/netip"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/network/conntrack"
	"ringo/network/firewall"
	"ringo/node/health"
)

// GroupStatus is a group of the firewall as it is in effect on this node.
type GroupStatus struct {
	bundle.FirewallGroup
	// InHits and OutHits count the matches of each rule, since the last change of any rule in that direction.
	InHits, OutHits []uint64
}

// FirewallGroups lists the groups in the order of ringo.yaml.
func (m *Manager) FirewallGroups() (all []GroupStatus) {
	m.guests.mu.Lock()
	defer m.guests.mu.Unlock()
	for _, g := range m.guests.rules.groups {
		var hits [2][]uint64
		for direction, list := range rulesOf(&g.def) {
			for i := range list {
				hits[direction] = append(hits[direction], g.chains[direction].Hits(i))
			}
		}
		all = append(all, GroupStatus{g.def, hits[conntrack.In], hits[conntrack.Out]})
	}
	return all
}

// PeerAddresses returns the addresses that a rule's peer stands for now. For a tag it omits those that follow from MAC addresses.
func (m *Manager) PeerAddresses(p bundle.Peer) []netip.Prefix {
	m.guests.mu.Lock()
	defer m.guests.mu.Unlock()
	implied := func(a netip.Prefix) bool {
		b := a.Addr().As16()
		return p.Tag != "" && a.IsSingleIP() && a.Addr().Is6() && a.Addr().IsLinkLocalUnicast() && b[11] == 0xFF && b[12] == 0xFE
	}
	return slices.DeleteFunc(slices.Clone(m.guests.rules.addresses(p)), implied)
}

// GroupsOf names the groups of NIC i of a VM, on or off, in the order of their rules.
func (m *Manager) GroupsOf(v *bundle.VM, i int) (names []string) {
	m.guests.mu.Lock()
	defer m.guests.mu.Unlock()
	groups, _ := m.guests.rules.groupsOf(&v.NICs[i], v.Tags)
	for _, g := range groups {
		names = append(names, g.def.Name)
	}
	return names
}

// Decide returns the verdict of NIC i of a VM, on or off, on a connection that is opened in a direction.
func (m *Manager) Decide(v *bundle.VM, i int, k *conntrack.Tuple, d conntrack.Direction) firewall.Verdict {
	if firewall.Exempt(k, d) {
		return firewall.Verdict{Allow: true}
	}
	m.guests.mu.Lock()
	defer m.guests.mu.Unlock()
	p := m.guests.rules.policyOf(&v.NICs[i], v.Tags)
	return p.Decide(k, d)
}

// FirewallStats are the counters of NIC i of a VM; ok is false while it has no port or no rules.
func (m *Manager) FirewallStats(v *bundle.VM, i int) (s firewall.Stats, ok bool) {
	if _, f := m.guests.find(portName(v, i)); f != nil {
		return f.Stats(), true
	}
	return s, false
}

// problems reports the NICs that name a missing group, or whose keys are not in effect.
func (g *guests) problems() (all []health.Problem) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for name, n := range g.nics {
		if _, missing := g.rules.groupsOf(&n.def, nil); len(missing) > 0 {
			all = append(all, health.Warningf(health.Settings, "NIC "+name, "the firewall drops all connections of the NIC %s, because firewall-groups lacks %s", name, strings.Join(missing, ", ")))
		}
		if n.tracked < n.asked {
			all = append(all, health.Warningf(health.Settings, "NIC "+name, "the firewall of the NIC %s tracks only %d of its %d connections, because memory was short; lower connections, or free memory and restart the VM", name, n.tracked, n.asked))
		}
		if n.applied.confined {
			all = append(all, health.Warningf(health.Settings, "NIC "+name, "vlan and trunk of the NIC %s have no effect, because the network %s is one VLAN of another network's uplinks; remove them, or use that network", name, n.def.Network))
		}
	}
	slices.SortFunc(all, func(a, b health.Problem) int { return strings.Compare(a.Text, b.Text) })
	return all
}
