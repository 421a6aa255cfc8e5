package place

import (
	"cmp"
	"slices"
)

// Shortfall describes VMs that would find no node.
type Shortfall struct {
	Lost   string // the node after whose loss; empty: they find none even now
	VMs    int
	Memory uint64 // the sum of their reservations on Best

	// VM is the first of them by name. It would reserve Needs on Best, the node that comes closest and
	// has Left. Best is empty if no node is allowed for it.
	VM, Best    string
	Needs, Left uint64
	// LackOfCPUs is set if Best cannot keep its claim on CPUs.
	LackOfCPUs string
}

// Shortfalls lists the nodes after whose loss Choose would leave VMs out, the worst first. running are
// the VMs on their Last nodes. waiting are placed first, which updates nodes; if some of them fit
// nowhere, that is the only shortfall. A VM that none of the remaining nodes may run is none: no room would help it.
func Shortfalls(nodes []*Node, running, waiting []*VM) (all []Shortfall) {
	at := map[string][]*VM{}
	for _, v := range running {
		at[v.Last] = append(at[v.Last], v)
	}
	waiting = allowedOn(nodes, waiting)
	chosen := Choose(nodes, waiting)
	if len(chosen) < len(waiting) {
		return []Shortfall{describe("", nodes, waiting, chosen)}
	}
	for _, v := range waiting {
		at[chosen[v.Name]] = append(at[chosen[v.Name]], v)
	}
	for i, lost := range nodes {
		others := slices.Delete(slices.Clone(nodes), i, i+1)
		vms := allowedOn(others, at[lost.Name])
		if surelyFit(others, vms) {
			continue
		}
		for j, n := range others {
			others[j] = n.Clone()
		}
		if chosen := Choose(others, vms); len(chosen) < len(vms) {
			all = append(all, describe(lost.Name, others, vms, chosen))
		}
	}
	slices.SortStableFunc(all, func(a, b Shortfall) int { return cmp.Compare(b.Memory, a.Memory) })
	return all
}

// allowedOn leaves out the VMs that are bound to other nodes.
func allowedOn(nodes []*Node, vms []*VM) []*VM {
	return slices.DeleteFunc(slices.Clone(vms), func(v *VM) bool { return v.bound() && Closest(nodes, v) == nil })
}

// surelyFit spares running Choose where there is plenty of room. A VM is left out only when each node
// has less free than the largest VM needs, and these VMs cannot fill them that far.
func surelyFit(nodes []*Node, vms []*VM) bool {
	var largest, sum, room uint64
	for _, v := range vms {
		if v.bound() || !v.Claim.IsZero() {
			return false
		}
		largest, sum = max(largest, v.Memory), sum+v.Memory
	}
	for _, n := range nodes {
		free := n.Free().RAM
		room += free - min(free, largest)
	}
	return len(vms) == 0 || room > 0 && room >= sum
}

// describe sums up the VMs that Choose has left out on nodes.
func describe(lost string, nodes []*Node, vms []*VM, chosen map[string]string) Shortfall {
	s := Shortfall{Lost: lost}
	out := slices.DeleteFunc(slices.Clone(vms), func(v *VM) bool { return chosen[v.Name] != "" })
	first := slices.MinFunc(out, func(a, b *VM) int { return cmp.Compare(a.Name, b.Name) })
	s.VMs, s.VM = len(out), first.Name
	best := Closest(nodes, first)
	if best == nil {
		best = &Node{}
	}
	s.Best, s.Needs, s.Left = best.Name, best.Grant(first).RAM, best.Free().RAM
	s.LackOfCPUs = best.LackOfCPUs(first)
	for _, v := range out {
		s.Memory += best.Grant(v).RAM
	}
	return s
}

// Closest is the allowed node that lacks the least RAM for a VM, or has the most to spare; nil if there
// is none. Nodes that can keep the VM's claim on CPUs come first.
func Closest(nodes []*Node, v *VM) (best *Node) {
	lack := func(n *Node) int64 { return int64(n.Grant(v).RAM) - int64(n.Free().RAM) }
	for _, n := range nodes {
		switch {
		case !n.allowed(v):
		case best == nil, n.keepsClaim(v) && !best.keepsClaim(v):
			best = n
		case n.keepsClaim(v) == best.keepsClaim(v) && lack(n) < lack(best):
			best = n
		}
	}
	return best
}
