package network

import (
	"cmp"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/memory/budget"
	"ringo/network/firewall"
)

// SetFirewall applies the groups, address sets and VM tags of a ringo.yaml. The NICs get their groups in the same step,
// so that none is unfiltered while a tag is renamed.
func (m *Manager) SetFirewall(b *bundle.Bundle) {
	local, vms := Tagged{}, map[string]*bundle.VM{}
	for i := 0; i < len(b.VMs) && len(b.FirewallGroups) > 0; i++ {
		local.Add(&b.VMs[i])
		vms[b.VMs[i].Name] = &b.VMs[i]
	}
	m.guests.changeRules(vms, func(r *rules) { r.definitions, r.sets, r.local = b.FirewallGroups, b.AddressSets, local })
}

// SetClusterTags sets the tags of the cluster's VMs that are not in this node's ringo.yaml. It retains the map.
func (m *Manager) SetClusterTags(others Tagged) {
	m.guests.changeRules(nil, func(r *rules) { r.others = others })
}

// SetGroups applies the groups of a powered-on VM's next definition to its NICs. Groups selected by tag and by name
// change together, so that no NIC is unfiltered while one replaces the other.
func (m *Manager) SetGroups(v *bundle.VM) {
	g := &m.guests
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range g.nics {
		if n.vm == v.Name && n.takeGroups(v) {
			if err := g.update(n); err != nil {
				m.env.Log.Errorf("VM %s: %v", v.Name, err)
			}
		}
	}
}

// takeGroups copies the keys of a VM's definition that select the NIC's groups, and reports whether they have changed.
func (n *guestNIC) takeGroups(v *bundle.VM) (changed bool) {
	changed, n.tags = !slices.Equal(n.tags, v.Tags), v.Tags
	for i := range v.NICs {
		if names := v.NICs[i].Firewall; !slices.Equal(names, n.def.Firewall) && portName(v, i) == n.config.Name {
			if mac, _ := MACOf(v, i); mac == n.config.MAC { // else another NIC waits for its slot
				changed, n.def.Firewall = true, names
			}
		}
	}
	return changed
}

// changeRules changes the rules, and updates the groups of the VMs in vms, which is keyed by name.
func (g *guests) changeRules(vms map[string]*bundle.VM, change func(*rules)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.rules)
	changed := g.rules.compile()
	for _, n := range g.nics {
		if v := vms[n.vm]; v != nil && n.takeGroups(v) {
			changed = true
		}
	}
	if changed {
		if err := g.updateEach(); err != nil {
			g.manager.env.Log.Errorf("%v", err)
		}
	}
}

// updateFirewall installs the filter for a NIC's groups. With force it does so even if memory is short, since rules
// must never be skipped; the connection table then has at most the default size. The caller holds mu.
func (g *guests) updateFirewall(n *guestNIC, force bool) error {
	p, size := g.rules.policyOf(&n.def, n.tags), cmp.Or(n.def.Connections, bundle.DefaultConnections)
	switch {
	case len(p.Chains[0])+len(p.Chains[1]) == 0:
		n.dropFirewall()
	case size != n.asked:
		asked := size
		if cost := firewall.Cost(size); !n.heap.TakeBlock(cost) {
			if !force {
				return fmt.Errorf("%w: the firewall needs %s to track %d connections", budget.ErrExceeded, bundle.FormatSize(cost&^1023), size)
			}
			size = min(size, bundle.DefaultConnections)
			n.heap.Force(firewall.Cost(size))
		}
		f := firewall.New(p, size, g.manager.coarse.now)
		if n.firewall != nil || g.nics[n.config.Name] != n { // it has had a filter, or is being plugged in
			f.KnowsAllSessions()
		}
		if n.firewall != nil {
			_, _ = f.Import(n.firewall.Export()) // connections that do not fit a smaller table are dropped
		}
		n.dropFirewall()
		n.firewall, n.tracked, n.asked = f, size, asked
	case p.Log != n.policy.Log || !slices.EqualFunc(p.Chains[:], n.policy.Chains[:], slices.Equal):
		n.firewall.SetPolicy(p)
	}
	n.policy = p
	return nil
}

func (n *guestNIC) dropFirewall() {
	if n.firewall != nil {
		n.heap.Give(firewall.Cost(n.tracked))
		n.firewall, n.tracked, n.asked = nil, 0, 0
	}
}
