package core

import (
	"cmp"
	"iter"
	"slices"

	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
)

// placementNodes returns the members that are up and accept VMs, without their VMs.
func placementNodes(s *state.State, up func(node string) bool) (nodes []*place.Node, byName map[string]*place.Node) {
	byName = map[string]*place.Node{}
	for _, name := range s.Names() {
		m := s.Members[name]
		if !up(name) || m.Witness || m.Maintenance || m.Boot == 0 {
			continue
		}
		o := m.Overcommit
		n := &place.Node{Name: name, Site: m.Site, Memory: m.Memory, CPUs: m.CPUs, Swap: o.Swap, Unbacked: o.Unbacked, Wanted: o.Wanted, Nests: m.Nests()}
		n.Reserves, n.Claimed = m.CPUs, m.LocalCPUs
		nodes, byName[name] = append(nodes, n), n
	}
	return nodes, byName
}

// addOwned puts VMs on their owners, whose reports have their demand. Dynamic VMs are backed in the
// order of their names, on which those reports count. Secondaries take memory too.
func addOwned(nodes map[string]*place.Node, vms iter.Seq[*state.VM]) {
	dynamic := map[*place.Node][]*place.VM{}
	for v := range vms {
		for _, x := range v.Secondaries {
			if n := nodes[x.Node]; n != nil {
				n.Add(standbyOf(v))
			}
		}
		switch n := nodes[v.Owner]; {
		case n == nil:
		case v.MemoryMin == 0:
			n.Add(placementOf(v))
		default:
			dynamic[n] = append(dynamic[n], placementOf(v))
		}
	}
	for n, vms := range dynamic {
		slices.SortFunc(vms, func(a, b *place.VM) int { return cmp.Compare(a.Name, b.Name) })
		for _, v := range vms {
			v.Dynamic.Demand = 0
			n.Add(v)
		}
	}
}

// placementOf describes a VM that is about to boot, so its demand is taken to be its size.
func placementOf(v *state.VM) *place.VM {
	p := &place.VM{Name: v.Name, Memory: v.TotalMemory(), CPUs: v.CPUs, Priority: v.Priority, AntiAffinity: v.AntiAffinity, Site: v.Site, Nodes: v.Nodes, Last: v.Owner, Refused: v.Refused}
	p.Preferred, p.Affinity, p.Nested = v.Preferred, v.Affinity, v.Nested
	p.Claim = v.CPUClaim
	if v.MemoryMin != 0 {
		p.Dynamic = &place.Dynamic{Min: v.MemoryMin, Device: v.DeviceMemory, Demand: v.Memory}
	}
	return p
}

// others are the VMs of a state but the one of that name.
func others(s *state.State, name string) iter.Seq[*state.VM] {
	return func(yield func(*state.VM) bool) {
		for _, v := range s.VMs {
			if v.Name != name && !yield(v) {
				return
			}
		}
	}
}

// NodesWithRoom names the members on which a VM would fit, its owner included.
func NodesWithRoom(s *state.State, v *state.VM) (names []string) {
	nodes, byName := placementNodes(s, func(string) bool { return true })
	addOwned(byName, others(s, v.Name))
	for _, n := range nodes {
		if n.Fits(placementOf(v)) {
			names = append(names, n.Name)
		}
	}
	return names
}
