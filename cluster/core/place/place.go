package place

import (
	"cmp"
	"slices"
)

// Node is a node that takes VMs.
type Node struct {
	Name       string
	Memory     uint64 // for guests, in bytes
	CPUs       int
	UsedMemory uint64
	UsedCPUs   int
	Apart      map[string]int // how many VMs it has with each word of VM.Apart
}

// VM is one that needs a node.
type VM struct {
	Name     string
	Memory   uint64
	CPUs     int
	Priority int
	Apart    string
	Nodes    []string // that it may have; none: all
	Last     string   // where it was; counts only between equals
	// Refused are nodes that could not have it. They get it if no other one has room.
	Refused map[string]string
	// Turns orders those nodes by their last refusal. The earliest is tried first.
	Turns map[string]int
}

// Add puts a VM on a node.
func (n *Node) Add(v *VM) {
	n.UsedMemory += v.Memory
	n.UsedCPUs += v.CPUs
	if v.Apart != "" {
		if n.Apart == nil {
			n.Apart = map[string]int{}
		}
		n.Apart[v.Apart]++
	}
}

// Choose gives each VM a node, VMs with a high priority and big ones first, and notes it
// in nodes. A VM for which there is no memory anywhere is left out. Processors are
// shared, so they only weigh.
func Choose(nodes []*Node, vms []*VM) map[string]string {
	vms = slices.Clone(vms)
	slices.SortFunc(vms, func(a, b *VM) int {
		return cmp.Or(cmp.Compare(b.Priority, a.Priority), cmp.Compare(b.Memory, a.Memory), cmp.Compare(a.Name, b.Name))
	})
	chosen := make(map[string]string, len(vms))
	for _, v := range vms {
		var best *Node
		for _, n := range nodes {
			if n.fits(v) && (best == nil || n.better(best, v)) {
				best = n
			}
		}
		if best != nil {
			best.Add(v)
			chosen[v.Name] = best.Name
		}
	}
	return chosen
}

func (n *Node) fits(v *VM) bool {
	return n.Memory >= n.UsedMemory && v.Memory <= n.Memory-n.UsedMemory &&
		(len(v.Nodes) == 0 || slices.Contains(v.Nodes, n.Name))
}

// better compares two nodes that both have the memory.
func (n *Node) better(m *Node, v *VM) bool {
	if a, b := v.Refused[n.Name] != "", v.Refused[m.Name] != ""; a != b {
		return b
	} else if a && v.Turns[n.Name] != v.Turns[m.Name] {
		return v.Turns[n.Name] < v.Turns[m.Name]
	}
	if v.Apart != "" && n.Apart[v.Apart] != m.Apart[v.Apart] {
		return n.Apart[v.Apart] < m.Apart[v.Apart]
	}
	a, b := n.load(v), m.load(v)
	if a != b {
		return a < b
	}
	if (n.Name == v.Last) != (m.Name == v.Last) {
		return n.Name == v.Last
	}
	return n.Name < m.Name
}

// load is the share of what is scarcer on the node when it has the VM, in thousandths.
func (n *Node) load(v *VM) uint64 {
	memory := share(n.UsedMemory+v.Memory, n.Memory)
	return max(memory, share(uint64(n.UsedCPUs+v.CPUs), uint64(n.CPUs)))
}

func share(used, all uint64) uint64 {
	return uint64(1000 * float64(used) / float64(max(all, 1)))
}
