package core

import (
	"cmp"
	"fmt"
	"slices"

	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
	"ringo/internal/cpuclaim"
	"ringo/memory/backing"
)

// Capacity is a copy of what placement needs of a state, to find out whether the cluster can lose a
// node. That takes too long for the goroutine that owns the state.
type Capacity struct {
	nodes  []*place.Node
	byName map[string]*place.Node
	vms    []*state.VM // those that are on
	hosts  map[string][]string
}

// CapacityOf copies a state, in which changed, unless it is nil, replaces the VM of its name.
func CapacityOf(s *state.State, up func(node string) bool, changed *state.VM) *Capacity {
	c, name := &Capacity{hosts: s.Storage.Hosts()}, ""
	c.nodes, c.byName = placementNodes(s, up)
	if changed != nil {
		name, c.vms = changed.Name, []*state.VM{changed}
	}
	for v := range others(s, name) {
		if v.On {
			c.vms = append(c.vms, new(*v))
		}
	}
	return c
}

// Report replaces what a node has reported for HA VMs.
func (c *Capacity) Report(node string, a backing.Amounts, localCPUs cpuclaim.Claim) {
	if n := c.byName[node]; n != nil {
		n.Memory, n.Swap, n.Unbacked = a.RAM, a.Swap, a.Unbacked
		n.Claimed = localCPUs
	}
}

// Shortfalls lists the nodes that the cluster cannot lose, the worst first. VMs without a node, or on
// one that is down or in maintenance mode, are placed first.
func (c *Capacity) Shortfalls() Shortfalls {
	var nodes []*place.Node
	byName := map[string]*place.Node{}
	for _, n := range c.nodes {
		byName[n.Name] = n.Clone()
		nodes = append(nodes, byName[n.Name])
	}
	slices.SortFunc(c.vms, func(a, b *state.VM) int { return cmp.Compare(a.Name, b.Name) }) // pair depends on the order
	addOwned(byName, slices.Values(c.vms))
	var running, waiting []*place.VM
	for _, v := range c.vms {
		p := placementOf(v)
		p.Near = v.Near(c.hosts)
		switch {
		case v.FaultTolerant && c.pair(nodes, byName, *v, p):
		case byName[p.Last] != nil:
			running = append(running, p)
		default:
			waiting = append(waiting, p)
		}
	}
	return place.Shortfalls(nodes, running, waiting)
}

// pair places what a fault-tolerant VM lacks of its primary and its secondary, and sets p.Last to the primary's
// node. It reports whether the VM has both, and so needs no more room after the loss of a node.
func (c *Capacity) pair(nodes []*place.Node, byName map[string]*place.Node, v state.VM, p *place.VM) bool {
	v.Secondaries = slices.DeleteFunc(slices.Clone(v.Secondaries), func(x state.Secondary) bool { return byName[x.Node] == nil })
	switch {
	case byName[v.Owner] != nil:
	case len(v.Secondaries) > 0:
		v.Owner, v.Secondaries = v.Secondaries[0].Node, v.Secondaries[1:]
	default:
		v.Owner = place.Choose(nodes, []*place.VM{p})[v.Name]
	}
	p.Last = v.Owner
	if v.Owner == "" {
		return false
	}
	return len(v.Secondaries) > 0 || placeSecondary(secondaryCandidates(nodes, &v, byName[v.Owner].Site), &v, c.hosts, nil) != ""
}

// Shortfalls is empty if the cluster can lose any one node.
type Shortfalls []place.Shortfall

// Worse reports whether more would stay down than with o.
func (s Shortfalls) Worse(o Shortfalls) bool {
	if now, was := len(s) > 0 && s[0].Lost == "", len(o) > 0 && o[0].Lost == ""; now != was {
		return now
	}
	return s.memory() > o.memory()
}

func (s Shortfalls) memory() (sum uint64) {
	for _, x := range s {
		sum += x.Memory
	}
	return sum
}

// String describes the worst one, and what would help.
func (s Shortfalls) String() string {
	if len(s) == 0 {
		return ""
	}
	x := s[0]
	when := "after the loss of node " + x.Lost
	if x.Lost == "" {
		when = "even without the loss of a node"
	}
	text := fmt.Sprintf("%s, the HA VM %s would find no node: ", when, x.VM)
	if x.VMs > 1 {
		text = fmt.Sprintf("%s, %d HA VMs that reserve %d MiB would find no node, such as %s: ", when, x.VMs, x.Memory>>20, x.VM)
	}
	if x.Best == "" {
		return text + "no other is up and takes VMs; add a node, or end a node's maintenance"
	}
	if x.LackOfCPUs != "" {
		return text + "it " + x.LackOfCPUs + "; stop a VM that reserves CPU time, change cpu-reservation or cpu-pins, or add a node"
	}
	return text + fmt.Sprintf("it needs %d MiB, and the most that a node would have left is %d MiB on %s; "+
		"stop an HA VM, delete a local one, lower memory or memory-min, or add RAM, swap or a node", x.Needs>>20, x.Left>>20, x.Best)
}
