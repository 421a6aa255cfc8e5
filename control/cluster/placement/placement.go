package placement

import (
	"cmp"
	"slices"

	"ringo/api/v1"
	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
	"ringo/memory/backing"
)

// placement is the cluster as package place sees it: the members that take VMs, and the running
// HA VMs. CPUs are thousandths of one, from the average load.
type placement struct {
	nodes []*place.Node
	vms   []*place.VM
}

// newPlacement converts an overview. known has the HA VMs of the cluster's state.
func newPlacement(c *v1.Cluster, known map[string]state.VM) *placement {
	x := &placement{}
	var names []string
	for i := range c.Members {
		m := &c.Members[i]
		if m.Witness || m.Away || m.Problem != "" {
			continue
		}
		x.nodes, names = append(x.nodes, placementNode(m)), append(names, m.Name)
	}
	for i := range c.VMs {
		v := &c.VMs[i]
		at := slices.IndexFunc(x.nodes, func(n *place.Node) bool { return n.Name == v.Node })
		if at < 0 || v.State != v1.StateRunning && v.State != v1.StatePaused {
			continue
		}
		k := known[v.Name]
		p := &place.VM{Name: v.Name, Memory: v.Memory + k.DeviceMemory, CPUs: milliCPUs(v.Usual), Last: v.Node}
		setDynamic(p, v.Load.Dynamic, &k)
		if !v.Protected || k.Owner != v.Node {
			x.nodes[at].UsedCPUs += p.CPUs
			continue
		}
		setRules(p, &k)
		x.nodes[at].Claimed.OnCPU = x.nodes[at].Claimed.Plus(p.Claim).OnCPU // a member reports only the sum
		x.nodes[at].Count(p)
		p.Nodes = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			return name != v.Node && (slices.Contains(v.Barred, name) || !k.MayRunOn(name) || !keepsSecondary(c, &k, name))
		})
		if v.State == v1.StateRunning {
			x.vms = append(x.vms, p)
		}
	}
	return x
}

// placementNode is a member with the memory of all its VMs, and without their CPUs.
func placementNode(m *v1.Member) *place.Node {
	n := &place.Node{Name: m.Name, Site: m.Site, Memory: m.Memory.Total, CPUs: 1000 * m.CPUs, UsedMemory: m.Memory.Total - min(m.Memory.Free, m.Memory.Total)}
	n.Reserves, n.Claimed.Percent = m.CPUs, m.CPUReserve.Reserved
	if o := m.Memory.Overcommit; o != nil {
		n.Swap, n.Unbacked, n.Wanted = o.Swap, o.UnbackedLimit, o.Wanted
	}
	if d := m.Load.Dynamic; d != nil {
		n.UsedSwap, n.UsedUnbacked = d.SwapBacking, d.Unbacked
	}
	return n
}

// setDynamic fills in the current size, demand and grant of a VM that is to migrate. d is nil unless it
// is dynamic.
func setDynamic(p *place.VM, d *v1.DynamicMemory, k *state.VM) {
	if d == nil {
		return
	}
	p.Memory = d.Size + k.DeviceMemory
	p.Dynamic = &place.Dynamic{
		Min: cmp.Or(k.MemoryMin, d.Size), Device: k.DeviceMemory, Demand: d.Demand,
		Held: backing.Amounts{RAM: d.Reserved, Swap: d.SwapBacking, Unbacked: d.Unbacked},
	}
}

// fits reports whether a VM fits on a node before any other has moved.
func (x *placement) fits(v *place.VM, node string) bool {
	return slices.ContainsFunc(x.nodes, func(n *place.Node) bool { return n.Name == node && n.Fits(v) })
}

// milliCPUs converts percent of one CPU.
func milliCPUs(percent float64) int { return int(10 * percent) }

// setRules copies the claim on CPUs, the priority and the placement rules of an HA VM.
func setRules(p *place.VM, k *state.VM) {
	p.Claim = k.CPUClaim
	p.Priority = k.Priority
	p.AntiAffinity = k.AntiAffinity
	p.Affinity = k.Affinity
	p.Site = k.Site
	p.Nodes = k.Nodes
	p.Preferred = k.Preferred
}
