package core

import (
	"cmp"
	"maps"
	"slices"

	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
)

// assignVMs places the VMs that should run and have no owner, and fails over the VMs of lost nodes.
// All assignments go into one log entry.
func (l *leaderState) assignVMs(c *Core) {
	if l.assigning {
		return
	}
	var unplaced []*state.VM
	var moves []state.Move
	for _, v := range c.state.VMs {
		lost := v.Owner != "" && l.peers[v.Owner] != nil && l.peers[v.Owner].lost
		switch {
		case v.On && c.state.Policy.Shutdown != nil:
		case v.On && (v.Owner == "" || lost):
			unplaced = append(unplaced, v)
		case lost:
			moves = append(moves, state.Move{VM: v.Name, Epoch: v.Epoch})
		}
	}
	slices.SortFunc(unplaced, func(a, b *state.VM) int { return cmp.Compare(a.Name, b.Name) })
	if len(unplaced) > 0 {
		moves = append(moves, l.placeVMs(c, unplaced)...)
	}
	lost := slices.DeleteFunc(c.state.Names(), func(name string) bool { return !l.peer(name).lost || !c.state.Storage.Awaits(name) })
	if len(moves) == 0 && len(lost) == 0 {
		return
	}
	slices.SortFunc(moves, func(a, b state.Move) int { return cmp.Compare(a.VM, b.VM) })
	if c.node.Propose((&state.Change{Assign: &state.Assign{Term: l.term, Moves: moves, Lost: lost}}).Encode()) != nil {
		return
	}
	l.assigning = true
	for _, m := range moves {
		l.losingVMs[c.state.VMs[m.VM].Owner] = true
	}
}

// placeVMs chooses nodes for failover and for VMs that start. A VM that fits nowhere stays with its
// owner, which resumes it if it comes back.
func (l *leaderState) placeVMs(c *Core, vms []*state.VM) []state.Move {
	nodes, byName := placementNodes(c.state, l.schedulable)
	if len(nodes) == 0 {
		return nil
	}
	addOwned(byName, maps.Values(c.state.VMs))
	var needs []*place.VM
	hosts := c.state.Storage.Hosts()
	for _, v := range vms {
		n := placementOf(v)
		n.Near = v.Near(hosts)
		if r := l.refusals[v.Name]; r != nil {
			n.RefusalOrder = r.order
		}
		if l.inBackoff(c, v.Name) {
			// During the backoff, the capacity of a node that refused the VM is left to other VMs.
			n.Nodes = slices.DeleteFunc(slices.Sorted(maps.Keys(byName)), func(name string) bool {
				return v.Refused[name] != "" || len(v.Nodes) > 0 && !slices.Contains(v.Nodes, name)
			})
			if len(n.Nodes) == 0 {
				continue
			}
		}
		needs = append(needs, n)
	}
	chosen := place.Choose(nodes, needs)
	var moves []state.Move
	for _, v := range vms {
		to, ok := chosen[v.Name]
		if ok {
			moves = append(moves, state.Move{VM: v.Name, Epoch: v.Epoch, To: to})
		}
		if ok == l.unschedulable[v.Name] {
			if l.unschedulable[v.Name] = !ok; !ok {
				why := WhyUnschedulable(c.state, v, func(name string) bool { return byName[name] != nil })
				c.notice(Notice{Kind: Unschedulable, VM: v.Name, Text: "has no node: " + cmp.Or(why, "others come first")})
			}
		}
	}
	return moves
}

// schedulable reports whether a member holds a lease of this leader, and answers.
func (l *leaderState) schedulable(name string) bool {
	p := l.peer(name)
	return p.lastHeard != 0 && !p.suspect && !p.registering && p.granted > l.since
}

// Lost names the members whose leases have expired. Only the leader knows of any.
func (c *Core) Lost() []string {
	if c.lead == nil {
		return nil
	}
	return slices.DeleteFunc(c.state.Names(), func(name string) bool { return c.lead.peers[name] == nil || !c.lead.peers[name].lost })
}
