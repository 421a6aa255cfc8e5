package firewall

import (
	"context"
	"fmt"
	"slices"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/network/packet"
	"ringo/node/health"
)

// Get returns the firewall's groups and address sets. The hit counts and VMs of each group are summed over all
// nodes.
func (m *Manager) Get(ctx context.Context, u users.User) (x v1.Firewall) {
	x = m.Local()
	x.Services = namedServices()
	if len(x.Groups) == 0 {
		return x
	}
	for a := range peers.AskAll(ctx, m.Cluster, u, func(ctx context.Context, api peers.API) (v1.Firewall, error) { return api.OwnFirewall(ctx) }) {
		if a.Err != nil {
			x.Missing = append(x.Missing, a.Node)
			continue
		}
		for i := range x.Groups {
			merge(&x.Groups[i], a.Node, a.Value.Groups, m.isShared(x.Groups[i].Name))
		}
	}
	for i := range x.Groups {
		g := &x.Groups[i]
		slices.Sort(g.VMs)
		slices.Sort(g.Warnings)
		g.VMs, g.Warnings = slices.Compact(g.VMs), slices.Compact(g.Warnings)
	}
	slices.Sort(x.Missing)
	return x
}

func namedServices() (all []v1.NamedService) {
	for _, name := range bundle.ServiceNames() {
		s, _ := bundle.ParseService(name) // it knows its own names
		x := v1.NamedService{Name: name}
		for _, r := range s.Ranges {
			x.Ports = append(x.Ports, portsOf(r))
		}
		all = append(all, x)
	}
	return all
}

// portsOf writes a range of TCP or UDP ports as a rule would.
func portsOf(r bundle.ServiceRange) string {
	protocol := "udp"
	if r.Protocol == packet.ProtocolTCP {
		protocol = "tcp"
	}
	if r.First == r.Last {
		return fmt.Sprintf("%s/%d", protocol, r.First)
	}
	return fmt.Sprintf("%s/%d-%d", protocol, r.First, r.Last)
}

// merge adds another node's VMs, warnings and hit counts to group g. Hits count only if that node has the same
// version of the rules. A group that the cluster does not share is left unchanged.
func merge(g *v1.FirewallGroupStatus, node string, theirs []v1.FirewallGroupStatus, shared bool) {
	i := slices.IndexFunc(theirs, func(o v1.FirewallGroupStatus) bool { return o.Name == g.Name })
	if !shared {
		return
	} else if i < 0 || theirs[i].Version != g.Version {
		g.Warnings = append(g.Warnings, "the node "+node+" does not have these rules yet, and its hits are left out")
	}
	if i < 0 {
		return
	}
	o := &theirs[i]
	g.VMs, g.Warnings = append(g.VMs, o.VMs...), append(g.Warnings, o.Warnings...)
	if o.Version == g.Version && len(o.InHits) == len(g.InHits) && len(o.OutHits) == len(g.OutHits) {
		for r, n := range o.InHits {
			g.InHits[r] += n
		}
		for r, n := range o.OutHits {
			g.OutHits[r] += n
		}
	}
}

// Local returns the firewall as this node sees it: with its own hit counts, its own VMs, and the HA VMs.
func (m *Manager) Local() v1.Firewall {
	x, b := v1.Firewall{Groups: []v1.FirewallGroupStatus{}, AddressSets: []v1.AddressSetStatus{}}, m.Definitions.Current()
	for i := range b.AddressSets {
		s := describeSet(&b.AddressSets[i])
		x.AddressSets = append(x.AddressSets, v1.AddressSetStatus{AddressSet: s, Version: version.Of(s), Groups: groupsNaming(b, s.Name)})
	}
	groups := m.Node.Networks.FirewallGroups()
	if len(groups) == 0 {
		return x
	}
	m.Tags.Refresh()
	vms, members := m.vms(), map[string][]string{}
	for _, d := range vms {
		for _, name := range m.Node.Networks.GroupsOfVM(d) {
			members[name] = append(members[name], d.Name)
		}
	}
	overridden := m.overridden(vms)
	for _, g := range groups {
		s := v1.FirewallGroupStatus{FirewallGroup: describeGroup(&g.FirewallGroup), InHits: g.InHits, OutHits: g.OutHits, VMs: members[g.Name]}
		s.Version, s.Warnings = version.Of(s.FirewallGroup), m.warningsOf(&g.FirewallGroup, vms, overridden)
		if m.Cluster.Joined() && !m.isShared(g.Name) {
			warning := advice.Compose(m.notShared(g.Name))
			s.Warnings = append(s.Warnings, warning.Text)
			s.Advised = append(s.Advised, warning)
		}
		x.Groups = append(x.Groups, s)
	}
	return x
}

// vms returns the definitions of this node's VMs and of all HA VMs.
func (m *Manager) vms() []*bundle.VM {
	all := m.Tags.haVMs()
	for _, v := range m.Node.VMs.Local() {
		all = append(all, v.Latest())
	}
	return all
}

// isShared reports whether the cluster defines a group.
func (m *Manager) isShared(name string) bool {
	if m.Cluster.Member == nil {
		return false
	}
	text, _ := m.Cluster.Member.Settings() // none outside a cluster
	m.mu.Lock()
	defer m.mu.Unlock()
	if text != m.sharedText {
		m.sharedText, m.shared = text, map[string]bool{}
		if t, err := settings.Read([]byte(text)); err == nil {
			for _, name := range t.AllNames(groupList) {
				m.shared[name] = true
			}
		}
	}
	return m.shared[name]
}

func (m *Manager) notShared(group string) (fact string, r errcode.Remedy) {
	return fmt.Sprintf("only the node %s defines the firewall group %s", m.Cluster.Self, group), remedy.ShareFirewallGroup.ForItem(m.Cluster.Self, group)
}

// Problems reports each group that only this node defines but that applies to an HA VM. After a failover, the VM
// would run without it.
func (m *Manager) Problems() (all []health.Problem) {
	for _, g := range m.Definitions.Current().FirewallGroups {
		if !m.Cluster.Joined() || m.isShared(g.Name) {
			continue
		}
		var exposed []string
		for _, d := range m.Tags.haVMs() {
			if slices.Contains(m.Node.Networks.GroupsOfVM(d), g.Name) {
				exposed = append(exposed, d.Name)
			}
		}
		if len(exposed) > 0 {
			fact, share := m.notShared(g.Name)
			p := health.Warningf(health.Settings, "firewall group "+g.Name, "on other nodes the HA VM %s lacks its firewall: %s", abbreviate(exposed), fact)
			all = append(all, p.Suggest(share))
		}
	}
	return all
}
