package networks

import (
	"cmp"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/network/firewall"
	"ringo/node/network"
)

// Firewall describes the firewall of a VM's NIC i. It returns nil if no group applies to the NIC.
func Firewall(m *network.Manager, d *bundle.VM, i int) *v1.NICFirewall {
	if i >= len(d.NICs) {
		return nil
	}
	groups := m.GroupsOf(d, i)
	if len(groups) == 0 {
		return nil
	}
	s, _ := m.FirewallStats(d, i)
	return &v1.NICFirewall{
		Groups: groups, Connections: s.Connections, Limit: cmp.Or(s.Limit, d.NICs[i].Connections, bundle.DefaultConnections),
		Denied: s.Drops[firewall.Denied], NoConnection: s.Drops[firewall.NoConnection], Invalid: s.Drops[firewall.Invalid], TableFull: s.Drops[firewall.TableFull],
	}
}
