package network

import (
	"maps"
	"slices"

	"ringo/api/bundle"
	"ringo/node/health"
)

// sharedVLANProblems reports the ways by which guests get into the VLAN of a network whose roles exclude them.
func (m *Manager) sharedVLANProblems() (all []health.Problem) {
	list := m.List()
	for _, closed := range list {
		if closed.own == nil || closed.def.Has(bundle.RoleGuests) {
			continue
		}
		report := func(who string) {
			all = append(all, health.Warningf(health.Settings, "network "+closed.Name,
				"%s is in the VLAN of the network %s, which is not for guests; choose another VLAN, or give %[2]s the role %s", who, closed.Name, bundle.RoleGuests))
		}
		for _, w := range list {
			if w.def.Has(bundle.RoleGuests) && w.Switch == closed.Switch && w.GuestVLAN() == closed.def.Own.VLAN {
				report("the network " + w.Name)
			}
		}
		for _, vm := range m.guests.namingVLANOf(closed) {
			report("the VM " + vm)
		}
	}
	return all
}

// namingVLANOf lists the powered-on VMs that are in the VLAN of a network by their NIC's own vlan or trunk.
func (g *guests) namingVLANOf(w *Network) []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	vlan, vms := w.def.Own.VLAN, map[string]bool{}
	for _, n := range g.nics {
		if n.applied.sw == w.Switch && !n.applied.confined && vlan != 0 && (n.def.VLAN == vlan || n.def.Trunk.Has(vlan)) {
			vms[n.vm] = true
		}
	}
	return slices.Sorted(maps.Keys(vms))
}
