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
// It resolves anti-affinity violations first, then returns VMs to their preferred sites, and then
// unloads the busiest nodes. No move raises the number of violations, and only a return raises the
// highest load. If there are no moves, it says why.
func Balance(nodes []*Node, vms []*VM) (moves []Move, why string) {
	b := &balance{nodes: slices.Clone(nodes), at: map[*Node][]*VM{}}
	slices.SortFunc(b.nodes, func(a, b *Node) int { return cmp.Compare(a.Name, b.Name) })
	for _, v := range vms {
		if i := slices.IndexFunc(nodes, func(n *Node) bool { return n.Name == v.Last }); i >= 0 {
			b.at[nodes[i]] = append(b.at[nodes[i]], v)
		}
	}
	for b.separate() {
	}
	for b.returnToSite() {
	}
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

// undo takes the last step back.
func (b *balance) undo() {
	last := len(b.steps) - 1
	s := b.steps[last]
	s.to.remove(s.vm, b.grants[last])
	s.from.add(s.vm, s.vm.held())
	b.steps, b.grants = b.steps[:last], b.grants[:last]
	b.at[s.from] = append(b.at[s.from], s.vm)
}

// separate moves one VM away from others of its anti-affinity group, if it can.
func (b *balance) separate() bool {
	highest := uint64(0)
	for _, n := range b.nodes {
		highest = max(highest, n.currentLoad())
	}
	var best *step
	for _, from := range b.nodes {
		for _, v := range b.at[from] {
			for _, to := range b.nodes {
				if v.AntiAffinity == "" || to.AntiAffinity[v.AntiAffinity]+1 >= from.AntiAffinity[v.AntiAffinity] || !to.Fits(v) || to.loadWith(v) > highest {
					continue
				}
				if best == nil || v.movesBefore(best.vm) || v == best.vm && to.better(best.to, v) {
					best = &step{v, from, to}
				}
			}
		}
	}
	if best != nil {
		b.do(*best)
	}
	return best != nil
}

// returnToSite moves one VM to its preferred site, if it can.
func (b *balance) returnToSite() bool {
	var best *step
	for _, from := range b.nodes {
		for _, v := range b.at[from] {
			for _, to := range b.nodes {
				if from.suits(v) || !to.suits(v) || !to.Fits(v) || v.crowds(from, to) {
					continue
				}
				if best == nil || v.Priority > best.vm.Priority || v == best.vm && to.better(best.to, v) {
					best = &step{v, from, to}
				}
			}
		}
	}
	if best != nil {
		b.do(*best)
	}
	return best != nil
}

// crowds reports whether a move would add to the anti-affinity violations.
func (v *VM) crowds(from, to *Node) bool {
	return v.AntiAffinity != "" && to.AntiAffinity[v.AntiAffinity]+1 > from.AntiAffinity[v.AntiAffinity]
}

// movesBefore orders the candidates for a move: lower priority first, then less memory.
func (v *VM) movesBefore(w *VM) bool {
	return cmp.Or(cmp.Compare(v.Priority, w.Priority), cmp.Compare(v.Memory, w.Memory), cmp.Compare(v.Name, w.Name)) < 0
}

// unload moves VMs off a node, if that gains at least minGain.
func (b *balance) unload(from *Node) bool {
	before, highest, count := from.currentLoad(), uint64(0), len(b.steps)
	for {
		s, load := b.bestMove(from)
		if s == nil {
			break
		}
		b.do(*s)
		highest = max(highest, load)
	}
	if len(b.steps) > count && max(highest, from.currentLoad())+minGain <= before {
		return true
	}
	for len(b.steps) > count {
		b.undo()
	}
	return false
}

// bestMove returns the best next move from a node to one with clearly less load, and the
// destination's load after it.
func (b *balance) bestMove(from *Node) (best *step, load uint64) {
	least := uint64(math.MaxUint64)
	for _, v := range b.at[from] {
		for _, to := range b.nodes {
			if to == from || !to.Fits(v) || v.crowds(from, to) || from.suits(v) && !to.suits(v) || to.currentLoad()+loadTolerance > from.currentLoad() {
				continue
			}
			there := to.loadWith(v)
			after := max(there, from.loadWithout(v))
			if after >= from.currentLoad() {
				continue
			}
			// Between nearly equal results, movesBefore decides.
			after /= loadTolerance
			if best == nil || after < least || after == least && (v.movesBefore(best.vm) || v == best.vm && to.better(best.to, v)) {
				best, least, load = &step{v, from, to}, after, there
			}
		}
	}
	return best, load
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
	c.AntiAffinity = maps.Clone(n.AntiAffinity)
	return &c
}

// remove takes a VM and its grant from a node.
func (n *Node) remove(v *VM, g backing.Amounts) {
	n.setUsed(n.used().Minus(g))
	n.Wanted -= min(n.Wanted, v.wanted(g))
	n.UsedCPUs -= v.CPUs
	if v.AntiAffinity != "" {
		n.AntiAffinity[v.AntiAffinity]--
	}
}

// currentLoad returns the load with the VMs that the node has now.
func (n *Node) currentLoad() uint64 { return n.loadWith(&VM{}) }

// loadWithout returns the load that the node would have without a VM.
func (n *Node) loadWithout(v *VM) uint64 {
	demand, own := n.UsedMemory+n.Wanted, v.held().RAM+v.wanted(v.held())
	return max(permille(demand-min(demand, own), n.Memory), permille(uint64(n.UsedCPUs-v.CPUs), uint64(n.CPUs)))
}
