package place

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"ringo/memory/backing"
)

const (
	// minGain is by how many thousandths the load of a node must fall to justify migrations.
	minGain = 100
	// loadTolerance is the difference, in thousandths, up to which two loads count as equal.
	loadTolerance = minGain / 2
)

// Move is a proposed live migration.
type Move struct {
	VM, From, To string
}

// Balance proposes a sequence of migrations for VMs that run on their Last node, and updates nodes.
// In this order, it returns VMs to their preferred nodes, unites affinity groups, separates anti-affinity
// groups, returns VMs to their preferred sites, and unloads the busiest nodes. No move breaks a rule
// that comes earlier. If there are no moves, it says why.
func Balance(nodes []*Node, vms []*VM) (moves []Move, why string) {
	b := &balance{nodes: slices.Clone(nodes), at: map[*Node][]*VM{}}
	slices.SortFunc(b.nodes, func(a, b *Node) int { return cmp.Compare(a.Name, b.Name) })
	for _, v := range vms {
		if i := slices.IndexFunc(nodes, func(n *Node) bool { return n.Name == v.Last }); i >= 0 {
			b.at[nodes[i]] = append(b.at[nodes[i]], v)
		}
	}
	b.returnToNodes()
	b.unite()
	b.separate()
	b.returnToSite()
	b.returnGroupsToSite()
	done := map[*Node]bool{}
	for {
		var from *Node
		for _, n := range b.nodes {
			if !done[n] && (from == nil || n.currentLoad() > from.currentLoad()) {
				from = n
			}
		}
		if from == nil {
			break
		}
		if done[from] = !b.unload(from); !done[from] {
			done = map[*Node]bool{} // new moves may be possible now
		}
	}
	for _, s := range b.steps {
		moves = append(moves, Move{s.vm.Name, s.from.Name, s.to.Name})
	}
	if len(moves) == 0 {
		why = b.whyNoMoves()
	}
	return moves, why
}

// balance is the working state of Balance.
type balance struct {
	nodes  []*Node
	at     map[*Node][]*VM // the VMs that may still move
	steps  []step
	grants []backing.Amounts // of each step, on its destination
}

type step struct {
	vm       *VM
	from, to *Node
}

func (b *balance) do(s step) {
	s.from.remove(s.vm, s.vm.held())
	b.grants = append(b.grants, s.to.Add(s.vm))
	b.at[s.from] = slices.DeleteFunc(slices.Clone(b.at[s.from]), func(v *VM) bool { return v == s.vm })
	b.steps = append(b.steps, s)
}

// undoTo takes back all but so many steps.
func (b *balance) undoTo(steps int) {
	for len(b.steps) > steps {
		b.undo()
	}
}

// keepsRules reports whether a step adds no violation of anti-affinity or of the preferred site.
func (s step) keepsRules() bool {
	return !s.vm.crowds(s.from, s.to) && (s.to.suits(s.vm) || !s.from.suits(s.vm))
}

// mayUnload reports whether a step may be taken for the sake of load.
func (s step) mayUnload() bool { return s.keepsRules() && !slices.Contains(s.vm.Avoid, s.to.Name) }

// mayGoAlone reports whether a VM fits on a node, and leaves neither its group nor its preferred nodes for it.
func (v *VM) mayGoAlone(from, to *Node) bool {
	return to.Fits(v) && !v.hasCompany(from) && !v.leaves(from, to)
}

// returnToNodes moves the VMs that are on none of their preferred nodes to one that has room.
func (b *balance) returnToNodes() {
	var away []step
	for _, from := range b.nodes {
		away = append(away, stepsOf(slices.DeleteFunc(slices.Clone(b.at[from]), func(v *VM) bool { return v.prefers(from) }), from, nil)...)
	}
	slices.SortStableFunc(away, func(x, y step) int { return cmp.Compare(y.vm.Priority, x.vm.Priority) })
	for _, s := range away {
		if s.to = Best(b.nodes, s.vm); s.to != nil && s.vm.prefers(s.to) {
			b.do(s)
		}
	}
}

// undo takes the last step back.
func (b *balance) undo() {
	last := len(b.steps) - 1
	s := b.steps[last]
	s.to.remove(s.vm, b.grants[last])
	s.from.add(s.vm, s.vm.held())
	b.steps, b.grants = b.steps[:last], b.grants[:last]
	b.at[s.from] = append(b.at[s.from], s.vm)
}

// moveEach takes VMs, in an order, to the best node that allowed accepts, until none can go.
func (b *balance) moveEach(order func(v, w *VM) int, needed func(v *VM, on *Node) bool, allowed func(step) bool) {
	for before := -1; before < len(b.steps); {
		before = len(b.steps)
		var all []step
		for _, from := range b.nodes {
			all = append(all, stepsOf(b.at[from], from, nil)...)
		}
		all = slices.DeleteFunc(all, func(s step) bool { return !needed(s.vm, s.from) })
		slices.SortStableFunc(all, func(x, y step) int { return order(x.vm, y.vm) })
		for _, s := range all {
			for _, to := range b.nodes {
				if s.vm.mayGoAlone(s.from, to) && (s.to == nil || to.better(s.to, s.vm)) && allowed(step{s.vm, s.from, to}) {
					s.to = to
				}
			}
			if s.to != nil {
				b.do(s)
			}
		}
	}
}

// separate moves VMs away from others of their anti-affinity group, if that does not raise the highest load.
func (b *balance) separate() {
	b.moveEach(moveOrder, func(v *VM, on *Node) bool { return on.AntiAffinity[v.AntiAffinity] > 1 }, func(s step) bool {
		load := s.to.loadWith(s.vm)
		return s.to.AntiAffinity[s.vm.AntiAffinity]+1 < s.from.AntiAffinity[s.vm.AntiAffinity] &&
			slices.ContainsFunc(b.nodes, func(n *Node) bool { return n.currentLoad() >= load })
	})
}

// returnToSite moves VMs to their preferred sites.
func (b *balance) returnToSite() {
	b.moveEach(func(v, w *VM) int { return cmp.Compare(w.Priority, v.Priority) }, func(v *VM, on *Node) bool { return !on.suits(v) },
		func(s step) bool { return s.to.suits(s.vm) && !s.vm.crowds(s.from, s.to) })
}

// crowds reports whether a move would add to the anti-affinity violations.
func (v *VM) crowds(from, to *Node) bool {
	return v.AntiAffinity != "" && to.AntiAffinity[v.AntiAffinity]+1 > from.AntiAffinity[v.AntiAffinity]
}

// moveOrder orders the candidates for a move: lower priority first, then less memory.
func moveOrder(v, w *VM) int {
	return cmp.Or(cmp.Compare(v.Priority, w.Priority), cmp.Compare(v.Memory, w.Memory), cmp.Compare(v.Name, w.Name))
}

// unload moves VMs off a node, if that gains at least minGain.
func (b *balance) unload(from *Node) bool {
	before, highest, earlier := from.currentLoad(), uint64(0), len(b.steps)
	for {
		steps, load := b.bestMove(from)
		if steps == nil {
			steps, load = b.bestGroupMove(from)
		}
		if steps == nil {
			break
		}
		for _, s := range steps {
			b.do(s)
		}
		highest = max(highest, load)
	}
	if len(b.steps) > earlier && max(highest, from.currentLoad())+minGain <= before {
		return true
	}
	b.undoTo(earlier)
	return false
}

// bestMove returns the best next move from a node to one with clearly less load, and the
// destination's load after it.
func (b *balance) bestMove(from *Node) (steps []step, load uint64) {
	var best *step
	least, now, targets := uint64(math.MaxUint64), from.currentLoad(), b.lighter(from)
	for _, v := range b.at[from] {
		// Between nearly equal results, moveOrder decides.
		left := from.loadWithout(v)
		if best != nil && (left/loadTolerance > least || left/loadTolerance == least && moveOrder(v, best.vm) > 0) || v.hasCompany(from) {
			continue
		}
		for _, to := range targets {
			there := to.loadWith(v)
			after := max(there, left)
			if after >= now || !v.mayGoAlone(from, to) || !(step{v, from, to}).mayUnload() {
				continue
			}
			after /= loadTolerance
			if best == nil || after < least || after == least && (moveOrder(v, best.vm) < 0 || v == best.vm && to.better(best.to, v)) {
				best, least, load = &step{v, from, to}, after, there
			}
		}
	}
	if best == nil {
		return nil, 0
	}
	return []step{*best}, load
}

// lighter returns the nodes with clearly less load than one.
func (b *balance) lighter(than *Node) []*Node {
	load := than.currentLoad()
	return slices.DeleteFunc(slices.Clone(b.nodes), func(n *Node) bool { return n.currentLoad()+loadTolerance > load })
}

// whyNoMoves explains why the busiest node cannot be unloaded.
func (b *balance) whyNoMoves() string {
	if len(b.nodes) < 2 {
		return "fewer than two nodes answer and take VMs"
	}
	most, least := b.nodes[0], b.nodes[0]
	for _, n := range b.nodes {
		if n.currentLoad() > most.currentLoad() {
			most = n
		}
		if n.currentLoad() < least.currentLoad() {
			least = n
		}
	}
	percent := func(n *Node) uint64 { return (n.currentLoad() + 5) / 10 }
	if most.currentLoad() < least.currentLoad()+minGain {
		return fmt.Sprintf("the nodes have much the same load: %d%% to %d%%", percent(least), percent(most))
	}
	what := fmt.Sprintf("%s has the highest load, %d%%, and ", most.Name, percent(most))
	if len(b.at[most]) == 0 {
		return what + "no VM that could migrate"
	}
	room := false
	for _, v := range b.at[most] {
		for _, n := range b.nodes {
			room = room || n != most && n.Fits(v)
		}
	}
	if !room {
		return what + "no other node that its VMs may have has the memory for one of them"
	}
	return what + "wherever its VMs went, it would be hardly better there"
}

// Clone returns a deep copy.
func (n *Node) Clone() *Node {
	c := *n
	c.AntiAffinity, c.Affinity = maps.Clone(n.AntiAffinity), maps.Clone(n.Affinity)
	return &c
}

// remove takes a VM and its grant from a node.
func (n *Node) remove(v *VM, g backing.Amounts) {
	n.setUsed(n.used().Minus(g))
	n.Wanted -= min(n.Wanted, v.wanted(g))
	n.UsedCPUs -= v.CPUs
	n.Claimed = n.Claimed.Minus(v.Claim)
	count(&n.AntiAffinity, v.AntiAffinity, -1)
	count(&n.Affinity, v.Affinity, -1)
}

// currentLoad returns the load with the VMs that the node has now.
func (n *Node) currentLoad() uint64 { return n.loadWith(&VM{}) }

// loadWithout returns the load that the node would have without some VMs.
func (n *Node) loadWithout(vms ...*VM) uint64 {
	demand, cpus := n.UsedMemory+n.Wanted, n.UsedCPUs
	for _, v := range vms {
		demand -= min(demand, v.held().RAM+v.wanted(v.held()))
		cpus -= v.CPUs
	}
	return max(permille(demand, n.Memory), permille(uint64(cpus), uint64(n.CPUs)))
}
