package place

import (
	"cmp"
	"slices"

	"ringo/internal/cpuclaim"
	"ringo/memory/backing"
)

// Node is a node that takes VMs.
type Node struct {
	Name         string
	Site         string
	Memory       uint64 // for guests, in bytes
	CPUs         int
	Nests        bool   // it offers nested virtualization
	UsedMemory   uint64 // reserved
	UsedCPUs     int
	AntiAffinity map[string]int // the number of its VMs in each anti-affinity group
	Affinity     map[string]int // likewise

	// Swap and Unbacked back what dynamic VMs do not reserve.
	Swap, UsedSwap         uint64
	Unbacked, UsedUnbacked uint64
	// Wanted is the demand of its VMs beyond their reservations.
	Wanted uint64

	// Reserves is the number of its CPUs for reservations and pins. CPUs may have another unit.
	Reserves int
	Claimed  cpuclaim.Claim // by its VMs
}

// VM is a VM to be placed.
type VM struct {
	Name         string
	Memory       uint64   // including its devices' memory
	Dynamic      *Dynamic // nil if all of Memory is reserved
	CPUs         int
	Claim        cpuclaim.Claim
	Priority     int
	AntiAffinity string
	Affinity     string   // the group whose VMs share a node where possible
	Preferred    []string // the preferred nodes
	Avoid        []string // the nodes to which Balance does not move it for the sake of load
	Site         string   // the preferred site; empty: none
	Nodes        []string // the allowed nodes; empty: all
	Nested       bool     // only a node that Nests is allowed
	Near         []string // the nodes whose disks have a copy of one of its volumes
	Last         string   // its last node; only breaks ties
	// Refused are the nodes that refused the VM. They are chosen only if it fits nowhere else.
	Refused map[string]string
	// RefusalOrder orders those nodes by their last refusal. The earliest is tried first.
	RefusalOrder map[string]int
}

// Add puts a VM on a node, and returns how it is backed there.
func (n *Node) Add(v *VM) backing.Amounts {
	g := n.Grant(v)
	n.add(v, g)
	return g
}

func (n *Node) add(v *VM, g backing.Amounts) {
	n.back(v, g)
	n.Count(v)
}

// back adds what a VM reserves: its memory, and its claim on CPUs.
func (n *Node) back(v *VM, g backing.Amounts) {
	n.setUsed(n.used().Plus(g))
	n.Wanted += v.wanted(g)
	n.Claimed = n.Claimed.Plus(v.Claim)
}

// Count adds a VM to the node without what it reserves, which the node's figures include already.
func (n *Node) Count(v *VM) {
	n.UsedCPUs += v.CPUs
	count(&n.AntiAffinity, v.AntiAffinity, 1)
	count(&n.Affinity, v.Affinity, 1)
}

// count changes the number of a group's VMs.
func count(groups *map[string]int, group string, by int) {
	if group == "" {
		return
	}
	if *groups == nil {
		*groups = map[string]int{}
	}
	(*groups)[group] += by
}

// Choose picks a node for each VM, by descending priority, CPU reservation and size, and updates nodes. A VM
// whose reservation fits nowhere is left out. CPUs and demand can exceed what a node has, so they only
// affect the ranking. The VMs of an affinity group are placed in one go, unless that leaves a VM out.
func Choose(nodes []*Node, vms []*VM) map[string]string {
	vms = slices.Clone(vms)
	slices.SortFunc(vms, func(a, b *VM) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(b.Claim.Percent, a.Claim.Percent), cmp.Compare(b.Memory, a.Memory), cmp.Compare(a.Name, b.Name))
	})
	if order := byGroup(vms); order != nil && len(chooseInOrder(clones(nodes), order)) == len(vms) {
		vms = order
	}
	return chooseInOrder(nodes, vms)
}

func chooseInOrder(nodes []*Node, vms []*VM) map[string]string {
	chosen := make(map[string]string, len(vms))
	for i, v := range vms {
		best := Best(roomForGroup(nodes, vms[i:]), v)
		if best == nil {
			best = Best(nodes, v)
		}
		if best != nil {
			best.Add(v)
			chosen[v.Name] = best.Name
		}
	}
	return chosen
}

// Best returns the best node on which a VM fits, or nil.
func Best(nodes []*Node, v *VM) (best *Node) {
	for _, n := range nodes {
		if n.Fits(v) && (best == nil || n.better(best, v)) {
			best = n
		}
	}
	return best
}

// Fits reports whether the node is allowed for a VM, and has the RAM and the CPU time that it reserves.
func (n *Node) Fits(v *VM) bool {
	return n.Memory >= n.UsedMemory && n.Grant(v).RAM <= n.Memory-n.UsedMemory && n.allowed(v) && n.keepsClaim(v)
}

func (n *Node) keepsClaim(v *VM) bool { return v.Claim.Fits(n.Reserves, n.Claimed) }

// LackOfCPUs says why the node cannot keep a VM's claim, in words that follow "it"; "" if it can.
func (n *Node) LackOfCPUs(v *VM) string {
	_, why := v.Claim.Lack(n.Name, n.Reserves, n.Claimed)
	return why
}

func (n *Node) allowed(v *VM) bool {
	return (len(v.Nodes) == 0 || slices.Contains(v.Nodes, n.Name)) && (n.Nests || !v.Nested) && v.Claim.HasPinsOn(n.Reserves)
}

// bound reports whether some nodes may not be allowed for the VM.
func (v *VM) bound() bool { return len(v.Nodes) > 0 || v.Nested || len(v.Claim.OnCPU) > 0 }

// prefers reports whether a node is among the VM's preferred ones, if it has any.
func (v *VM) prefers(n *Node) bool {
	return len(v.Preferred) == 0 || slices.Contains(v.Preferred, n.Name)
}

// suits reports whether the node is in the VM's preferred site, if that has one.
func (n *Node) suits(v *VM) bool { return v.Site == "" || v.Site == n.Site }

// crowded is the load, in thousandths, above which a VM had better read over the network.
const crowded = 850

// near reports whether the VM would read from the node's own disks, and the node is not crowded.
func (n *Node) near(v *VM) bool {
	return slices.Contains(v.Near, n.Name) && n.memoryLoadWith(v) <= crowded
}

// better ranks two nodes on which the VM fits.
func (n *Node) better(m *Node, v *VM) bool {
	if a, b := v.Refused[n.Name] != "", v.Refused[m.Name] != ""; a != b {
		return b
	} else if a && v.RefusalOrder[n.Name] != v.RefusalOrder[m.Name] {
		return v.RefusalOrder[n.Name] < v.RefusalOrder[m.Name]
	}
	if v.prefers(n) != v.prefers(m) {
		return v.prefers(n)
	}
	if a, b := n.Affinity[v.Affinity], m.Affinity[v.Affinity]; a != b {
		return a > b
	}
	if v.AntiAffinity != "" && n.AntiAffinity[v.AntiAffinity] != m.AntiAffinity[v.AntiAffinity] {
		return n.AntiAffinity[v.AntiAffinity] < m.AntiAffinity[v.AntiAffinity]
	}
	if n.suits(v) != m.suits(v) {
		return n.suits(v)
	}
	if n.near(v) != m.near(v) {
		return n.near(v)
	}
	a, b := n.loadWith(v), m.loadWith(v)
	if a != b {
		return a < b
	}
	if (n.Name == v.Last) != (m.Name == v.Last) {
		return n.Name == v.Last
	}
	return n.Name < m.Name
}

// loadWith returns the utilization of memory or CPUs, whichever is higher, that the node would have
// with a VM, in thousandths.
func (n *Node) loadWith(v *VM) uint64 {
	memory := n.memoryLoadWith(v)
	return max(memory, permille(uint64(n.UsedCPUs+v.CPUs), uint64(n.CPUs)))
}

func permille(used, all uint64) uint64 {
	return uint64(1000 * float64(used) / float64(max(all, 1)))
}
