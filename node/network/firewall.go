package network

import (
	"cmp"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/memory/budget"
	"ringo/network/firewall"
)

// SetFirewall takes the groups and address sets of a ringo.yaml, and the tags of its VMs.
func (m *Manager) SetFirewall(b *bundle.Bundle) {
	local := Tagged{}
	for i := 0; i < len(b.VMs) && len(b.FirewallGroups) > 0; i++ {
		local.Add(&b.VMs[i])
	}
	m.guests.changeRules(func(r *rules) { r.definitions, r.sets, r.local = b.FirewallGroups, b.AddressSets, local })
}

// SetClusterTags takes the tags of the cluster's VMs that are not in the node's ringo.yaml. It keeps the map.
func (m *Manager) SetClusterTags(others Tagged) {
	m.guests.changeRules(func(r *rules) { r.others = others })
}

// Retag gives the NICs of a powered-on VM the groups of its new tags.
func (m *Manager) Retag(vm string, tags []string) {
	g := &m.guests
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range g.nics {
		if n.vm == vm {
			n.tags = tags
			if err := g.update(n); err != nil {
				m.env.Log.Errorf("VM %s: %v", vm, err)
			}
		}
	}
}

func (g *guests) changeRules(change func(*rules)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if change(&g.rules); g.rules.compile() {
		if err := g.updateEach(); err != nil {
			g.manager.env.Log.Errorf("%v", err)
		}
	}
}

// updateFirewall gives a NIC the filter for its groups. With force, it gets one even if memory is short, since
// rules must not be left out. The lock is held.
func (g *guests) updateFirewall(n *guestNIC, force bool) error {
	p, size := g.rules.policyOf(&n.def, n.tags), cmp.Or(n.def.Connections, bundle.DefaultConnections)
	switch {
	case len(p.Chains[0])+len(p.Chains[1]) == 0:
		n.dropFirewall()
	case size != n.tracked:
		if cost := firewall.Cost(size); force {
			n.heap.Force(cost)
		} else if !n.heap.TakeBlock(cost) {
			return fmt.Errorf("%w: the firewall needs %s to track %d connections", budget.ErrExceeded, bundle.FormatSize(cost&^1023), size)
		}
		f := firewall.New(p, size, g.manager.coarse.now)
		if n.firewall != nil {
			_, _ = f.Import(n.firewall.Export()) // what a smaller table has no room for is meant to be lost
		}
		n.dropFirewall()
		n.firewall, n.tracked = f, size
	case p.Log != n.policy.Log || !slices.EqualFunc(p.Chains[:], n.policy.Chains[:], slices.Equal):
		n.firewall.SetPolicy(p)
	}
	n.policy = p
	return nil
}

func (n *guestNIC) dropFirewall() {
	if n.firewall != nil {
		n.heap.Give(firewall.Cost(n.tracked))
		n.firewall, n.tracked = nil, 0
	}
}
