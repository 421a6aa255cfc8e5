package control

import (
	"slices"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
)

// placement is the cluster as package place sees it: the members that take VMs, and the running
// HA VMs. CPUs are thousandths of one, from the average load.
type placement struct {
	nodes []*place.Node
	vms   []*place.VM
	free  map[string]uint64 // memory of each node
}

// newPlacement converts an overview. known has the HA VMs of the cluster's state.
func newPlacement(c *v1.Cluster, known map[string]state.VM) *placement {
	x := &placement{free: map[string]uint64{}}
	var names []string
	for i := range c.Members {
		m := &c.Members[i]
		if m.Witness || m.Away || m.Problem != "" {
			continue
		}
		x.nodes = append(x.nodes, &place.Node{Name: m.Name, Site: m.Site, Memory: m.Memory.Total, CPUs: 1000 * m.CPUs, UsedMemory: m.Memory.Total - min(m.Memory.Free, m.Memory.Total)})
		x.free[m.Name], names = m.Memory.Free, append(names, m.Name)
	}
	for i := range c.VMs {
		v := &c.VMs[i]
		at := slices.IndexFunc(x.nodes, func(n *place.Node) bool { return n.Name == v.Node })
		if at < 0 || v.State != v1.StateRunning && v.State != v1.StatePaused {
			continue
		}
		k := known[v.Name]
		p := &place.VM{Name: v.Name, Memory: v.Memory + k.DeviceMemory, CPUs: milliCPUs(v.Usual), Last: v.Node}
		if !v.Protected || k.Owner != v.Node {
			x.nodes[at].UsedCPUs += p.CPUs
			continue
		}
		p.Priority, p.AntiAffinity, p.Site = k.Priority, k.AntiAffinity, k.Site
		x.nodes[at].UsedMemory -= min(x.nodes[at].UsedMemory, p.Memory)
		x.nodes[at].Add(p)
		p.Nodes = slices.DeleteFunc(slices.Clone(names), func(name string) bool {
			return name != v.Node && (slices.Contains(v.Barred, name) || len(k.Nodes) > 0 && !slices.Contains(k.Nodes, name))
		})
		if v.State == v1.StateRunning {
			x.vms = append(x.vms, p)
		}
	}
	return x
}

// milliCPUs converts percent of one CPU.
func milliCPUs(percent float64) int { return int(10 * percent) }

// haVMs copies the HA VMs of the cluster's state.
func (e *env) haVMs() (map[string]state.VM, error) {
	known := map[string]state.VM{}
	err := e.member.View(func(v agent.View) {
		if v.State != nil {
			for name, x := range v.VMs {
				known[name] = *x
			}
		}
	})
	return known, err
}
