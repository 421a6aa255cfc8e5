package place

import (
	"maps"
	"slices"
)

// byGroup moves the VMs of each affinity group up to its first. It is nil if there is no group.
func byGroup(vms []*VM) (order []*VM) {
	groups := groupsOf(vms)
	if len(groups) == 0 {
		return nil
	}
	for _, v := range vms {
		if v.Affinity == "" {
			order = append(order, v)
		} else {
			order = append(order, groups[v.Affinity]...)
			delete(groups, v.Affinity)
		}
	}
	return order
}

func groupsOf(vms []*VM) map[string][]*VM {
	groups := map[string][]*VM{}
	for _, v := range vms {
		if v.Affinity != "" {
			groups[v.Affinity] = append(groups[v.Affinity], v)
		}
	}
	return groups
}

// roomForGroup returns the nodes that have room for the first VM together with the later VMs of its affinity group, and
// that all of these VMs prefer. It returns none if a node has VMs of the group already.
func roomForGroup(nodes []*Node, vms []*VM) []*Node {
	group, size := vms[0].Affinity, 1
	if group == "" || slices.ContainsFunc(nodes, func(n *Node) bool { return n.Affinity[group] > 0 }) {
		return nil
	}
	for size < len(vms) && vms[size].Affinity == group {
		size++
	}
	if size == 1 {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(nodes), func(n *Node) bool {
		_, fit := n.loadWithAll(vms[:size])
		return !fit || slices.ContainsFunc(vms[:size], func(v *VM) bool { return !v.prefers(n) || v.Refused[n.Name] != "" })
	})
}

// loadWithAll returns the load that the node would have with more VMs, if they all fit.
func (n *Node) loadWithAll(vms []*VM) (load uint64, fit bool) {
	trial := *n // its maps stay as they are
	for _, v := range vms {
		if !trial.Fits(v) {
			return 0, false
		}
		trial.back(v, trial.Grant(v))
		trial.UsedCPUs += v.CPUs
	}
	return trial.currentLoad(), true
}

func clones(nodes []*Node) (all []*Node) {
	for _, n := range nodes {
		all = append(all, n.Clone())
	}
	return all
}

// hasCompany reports whether a VM on a node shares it with others of its affinity group.
func (v *VM) hasCompany(on *Node) bool { return on.Affinity[v.Affinity] > 1 }

// leaves reports whether a move takes the VM from its preferred nodes.
func (v *VM) leaves(from, to *Node) bool { return v.prefers(from) && !v.prefers(to) }

// units returns the VMs of a node that can only move together, by group. A group of which one VM cannot move is left out.
func (b *balance) units(on *Node) (all [][]*VM) {
	groups := groupsOf(b.at[on])
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		if unit := groups[name]; len(unit) > 1 && len(unit) == on.Affinity[name] {
			all = append(all, unit)
		}
	}
	return all
}

// moveAll moves VMs to a node if each fits there and is allowed to go, and otherwise none.
func (b *balance) moveAll(steps []step, allowed func(step) bool) bool {
	before := len(b.steps)
	for _, s := range steps {
		if !s.to.Fits(s.vm) || s.vm.leaves(s.from, s.to) || !allowed(s) {
			b.undoTo(before)
			return false
		}
		b.do(s)
	}
	return true
}

func stepsOf(vms []*VM, from, to *Node) (steps []step) {
	for _, v := range vms {
		steps = append(steps, step{v, from, to})
	}
	return steps
}

// unite brings each affinity group onto one of its nodes, with the fewest moves, if one takes all of it.
func (b *balance) unite() {
	at, placed := map[string][]step{}, map[string]int{} // the VMs that may move, and all
	for _, n := range b.nodes {
		for name, vms := range groupsOf(b.at[n]) {
			at[name] = append(at[name], stepsOf(vms, n, nil)...)
		}
		for name, vms := range n.Affinity {
			placed[name] += vms
		}
	}
	for _, name := range slices.Sorted(maps.Keys(at)) {
		targets := slices.DeleteFunc(slices.Clone(b.nodes), func(n *Node) bool { return n.Affinity[name] == 0 })
		slices.SortStableFunc(targets, func(x, y *Node) int { return y.Affinity[name] - x.Affinity[name] })
		for _, to := range targets {
			var steps []step
			for _, s := range at[name] {
				s.to = to
				if s.from != to {
					steps = append(steps, s)
				}
			}
			if len(steps)+to.Affinity[name] == placed[name] && b.moveAll(steps, func(step) bool { return true }) {
				break
			}
		}
	}
}

// bestGroupMove finds the move of a whole affinity group that relieves a node most.
func (b *balance) bestGroupMove(from *Node) (best []step, load uint64) {
	least, before, targets := from.currentLoad(), len(b.steps), b.lighter(from)
	for _, unit := range b.units(from) {
		left := from.loadWithout(unit...)
		for i := 0; i < len(targets) && left < least; i++ {
			there, fit := targets[i].loadWithAll(unit)
			if !fit || there >= least {
				continue
			}
			if steps := stepsOf(unit, from, targets[i]); b.moveAll(steps, step.mayUnload) {
				best, least, load = steps, max(there, left), there
				b.undoTo(before)
			}
		}
	}
	return best, load
}

// returnGroupsToSite moves an affinity group if one of its VMs thereby returns to its site, and none leaves its site.
func (b *balance) returnGroupsToSite() {
	for _, from := range b.nodes {
		for _, unit := range b.units(from) {
			for _, to := range b.nodes {
				gains := slices.ContainsFunc(unit, func(v *VM) bool { return !from.suits(v) && to.suits(v) })
				if gains && b.moveAll(stepsOf(unit, from, to), step.keepsRules) {
					break
				}
			}
		}
	}
}
