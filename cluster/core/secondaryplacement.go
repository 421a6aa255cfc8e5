package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
)

// SitesSuit reports whether a fault-tolerant VM may have its primary and its secondary in these sites.
func SitesSuit(v *state.VM, primary, secondary string) bool {
	switch v.SecondarySite {
	case "":
		return secondary == primary
	case primary:
		return secondary != primary
	}
	return secondary == v.SecondarySite
}

// standbyOf returns what a secondary takes of its node. Its vCPUs do not run, but need their reservation
// after a takeover.
func standbyOf(v *state.VM) *place.VM {
	return &place.VM{Name: v.Name, Memory: v.TotalMemory(), Claim: v.CPUClaim}
}

// roomForSecondaries returns the nodes with their VMs, and with the VMs that are about to fail over to them. A takeover
// comes before the failover of a lost node's other VMs, and the next secondary must not take their room.
func roomForSecondaries(s *state.State, up func(node string) bool) []*place.Node {
	nodes, byName := placementNodes(s, up)
	addOwned(byName, maps.Values(s.VMs))
	var waiting []*place.VM
	for _, v := range s.VMs {
		if v.On && (v.Owner == "" || !up(v.Owner)) && !v.Protected() {
			waiting = append(waiting, placementOf(v))
		}
	}
	place.Choose(nodes, waiting)
	return nodes
}

// secondaryCandidates returns the nodes that the rules allow for another secondary. site is the primary's.
func secondaryCandidates(nodes []*place.Node, v *state.VM, site string) []*place.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *place.Node) bool {
		return n.Name == v.Owner || v.SecondaryOn(n.Name).ID != 0 || !v.MayRunOn(n.Name) || !SitesSuit(v, site, n.Site)
	})
}

// placeSecondary reserves room for a secondary on the node where the VM would best run after a takeover. It returns
// that node's name, or "" if none has room. The nodes in failed come last, in the order of their failures.
func placeSecondary(nodes []*place.Node, v *state.VM, hosts map[string][]string, failed map[string]int) string {
	p := placementOf(v)
	p.Near, p.Refused, p.RefusalOrder = v.Near(hosts), map[string]string{}, failed
	for name := range failed {
		p.Refused[name] = "its secondary has failed"
	}
	best := place.Best(nodes, p)
	if best == nil {
		return ""
	}
	best.Add(standbyOf(v))
	return best.Name
}

// secondaryPlanner decides how to get each VM exactly one well-placed secondary. It replaces a secondary without a
// gap: it adds the new one first, and drops the old one when the new one is protected. The leader's scheduler and a
// drain both use it. One planner serves one state, and keeps count of the room that it has given away.
type secondaryPlanner struct {
	state *state.State
	up    func(node string) bool
	// leaving is a node whose secondaries get a replacement although they are well placed; "" if there is none.
	leaving string
	room    []*place.Node // nil until a VM needs a node
}

// PlanSecondary returns the next change for the secondaries of a VM that has an owner. The change has no Op if the VM
// needs none now, or if no node can take the secondary that it needs. In the second case why says what is missing.
//
// A secondary on the node leaving is to be replaced. The nodes in except get no new secondary.
func PlanSecondary(s *state.State, v *state.VM, up func(node string) bool, leaving string, except []string) (change state.SecondaryChange, why string) {
	p := secondaryPlanner{state: s, up: up, leaving: leaving}
	return p.next(v, func(node string) bool { return slices.Contains(except, node) }, nil)
}

// next returns the same results as PlanSecondary. excluded selects the nodes that get no new secondary, and failed is
// passed to placeSecondary.
func (p *secondaryPlanner) next(v *state.VM, excluded func(node string) bool, failed map[string]int) (change state.SecondaryChange, why string) {
	change = state.SecondaryChange{VM: v.Key(), Epoch: v.Epoch}
	switch {
	case v.Successor().ID != 0: // the switchover changes the list itself
	case len(v.Secondaries) > 1:
		if change.ID, change.Why = p.replaced(v); change.ID != 0 {
			change.Op = state.DropSecondary
		}
	case len(v.Secondaries) == 0 || v.Secondaries[0].Node == p.leaving || !p.isWellPlaced(v, v.Secondaries[0]):
		if change.Node, why = p.chooseNode(v, excluded, failed); change.Node != "" {
			change.Op = state.AddSecondary
		}
	}
	return change, why
}

// replaced returns the ID of the one of two secondaries that is no longer needed. It returns 0 while the other is
// not protected yet. why is set if that is a replacement which has turned out unfit, so that its node is not tried again
// at once.
//
// The choice must not depend on leaving, which the leader does not know. Otherwise a drain could drop one secondary
// while the leader drops the other.
func (p *secondaryPlanner) replaced(v *state.VM) (id uint64, why string) {
	drop, keep := v.Secondaries[0], v.Secondaries[1]
	if keep.Unfit != "" && drop.Protected {
		return keep.ID, keep.Unfit
	}
	if p.isWellPlaced(v, drop) && !p.isWellPlaced(v, keep) {
		drop, keep = keep, drop
	}
	if !keep.Protected {
		return 0, ""
	}
	return drop.ID, ""
}

// isWellPlaced reports whether a secondary can stay. Any other secondary stays only while there is no better node.
func (p *secondaryPlanner) isWellPlaced(v *state.VM, x state.Secondary) bool {
	return p.state.WhyNodeIsUnfit(x) == "" && SitesSuit(v, p.siteOfPrimary(v), p.state.Members[x.Node].Site)
}

func (p *secondaryPlanner) siteOfPrimary(v *state.VM) string {
	return cmp.Or(p.state.Members[v.Owner], &state.Member{}).Site
}

// chooseNode reserves room for another secondary on the best node, or says why no node can take it.
func (p *secondaryPlanner) chooseNode(v *state.VM, excluded func(node string) bool, failed map[string]int) (node, why string) {
	if p.state.Suspension.Active() {
		return "", "HA is suspended"
	}
	if p.room == nil {
		p.room = roomForSecondaries(p.state, p.up)
	}
	site := p.siteOfPrimary(v)
	free := slices.DeleteFunc(slices.Clone(p.room), func(n *place.Node) bool {
		return n.Name == v.Owner || v.SecondaryOn(n.Name).ID != 0 || excluded(n.Name)
	})
	candidates := secondaryCandidates(free, v, site)
	switch node = placeSecondary(candidates, v, p.state.Storage.Hosts(), failed); {
	case node != "":
		return node, ""
	case len(free) == 0:
		return "", "no other node is up and takes VMs"
	case len(candidates) > 0:
		best := place.Closest(candidates, standbyOf(v))
		if best == nil {
			return "", "no other node that is up has the CPUs of its cpu-pins"
		}
		if why := best.LackOfCPUs(standbyOf(v)); why != "" {
			return "", "a secondary " + why
		}
		return "", fmt.Sprintf("a secondary needs %d MiB of memory, and the most that a node has left is %d MiB on %s", v.TotalMemory()>>20, best.Free().RAM>>20, best.Name) +
			reservedFor(p.state, best.Name)
	case !slices.ContainsFunc(free, func(n *place.Node) bool { return v.MayRunOn(n.Name) }):
		return "", "no other of its strict nodes is up and takes VMs"
	case v.SecondarySite == "":
		return "", "no other node of its site is up and takes VMs; secondary-site allows another site"
	case v.SecondarySite == site:
		return "", "no node outside the site " + site + " is up and takes VMs"
	}
	return "", "no other node of the site " + v.SecondarySite + " is up and takes VMs"
}
