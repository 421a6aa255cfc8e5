package load

import (
	"ringo/api/v1"
	"ringo/node"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/node/overcommit"
	"ringo/node/vm"
)

// DynamicMemory returns a VM's current figures; nil unless it is dynamic and has memory.
func DynamicMemory(v *vm.VM) *v1.DynamicMemory {
	s, _ := v.Memory().Dynamic()
	return describeDynamic(s)
}

// NodeMemory is the memory of a node now, and the sum of its dynamic VMs, which is nil without any.
func NodeMemory(n *node.Node) (v1.Memory, *v1.DynamicMemory) {
	u, s := n.Memory.Usage(), n.Overcommit.Status()
	m := v1.Memory{Total: u.Total, Free: u.Free + u.Yielding, Held: u.Held}
	if s.VMs.Size+s.SwapSize+s.UnbackedLimit > 0 {
		m.Overcommit = &v1.Overcommit{Lent: s.Lent, Wanted: s.Wanted, Swap: s.SwapSize, UnbackedLimit: s.UnbackedLimit}
	}
	return m, describeDynamic(s.VMs)
}

// Warnings returns a node's problems of memory shortage and swap.
func Warnings(n *node.Node) (all []string) {
	for _, p := range n.Overcommit.Problems() {
		if p.Kind != health.MemoryWait {
			all = append(all, log.Printable(p.Text))
		}
	}
	return all
}

func describeDynamic(s overcommit.Status) *v1.DynamicMemory {
	if s.Size == 0 {
		return nil
	}
	return &v1.DynamicMemory{
		Size: s.Size, Demand: s.Demand, Target: s.Target, Active: s.Active,
		Assigned: s.Assigned, Ballooned: s.Ballooned, Compressed: s.Compressed, Shared: s.Shared, Swapped: s.Swapped, Stored: s.Stored,
		Reserved: s.Reserved, SwapBacking: s.Swap, Unbacked: s.Unbacked,
		Evicted: s.Evicted, Refaulted: s.Refaulted, Stalled: s.StalledSeconds, Waiting: s.Waiting,
	}
}
