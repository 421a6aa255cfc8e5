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
	if l.assigning || l.lastReview.holds(c, l) {
		return
	}
	var unplaced []*state.VM
	var moves []state.Move
	for _, v := range c.state.VMs {
		lost := v.Owner != "" && l.failsOver(c, v.Owner)
		switch {
		case v.On && c.state.Policy.Shutdown != nil:
		case lost && l.survivor(v) != "":
			if to := l.survivor(v); l.schedulable(to) {
				moves = append(moves, state.Move{VM: v.Key(), Epoch: v.Epoch, To: to})
			}
		case v.On && (v.Owner == "" || lost):
			unplaced = append(unplaced, v)
		case lost:
			moves = append(moves, state.Move{VM: v.Key(), Epoch: v.Epoch})
		}
	}
	slices.SortFunc(unplaced, func(a, b *state.VM) int { return cmp.Compare(a.Name, b.Name) })
	if len(unplaced) > 0 {
		moves = append(moves, l.placeVMs(c, unplaced)...)
	}
	lost := slices.DeleteFunc(c.state.Names(), func(name string) bool { return !l.failsOver(c, name) || !c.state.Storage.Awaits(name) })
	if len(moves) == 0 && len(lost) == 0 {
		l.lastReview = newReview(c, l, len(unplaced) > 0)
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

// survivor returns the node of a protected secondary that is not lost; "" if there is none. If that secondary cannot
// take over, its node restarts the VM.
func (l *leaderState) survivor(v *state.VM) string {
	for _, x := range v.Secondaries {
		if x.Protected && !l.peer(x.Node).lost {
			return x.Node
		}
	}
	return ""
}

// failsOver reports whether a node's VMs and tasks may be taken from it.
func (l *leaderState) failsOver(c *Core, name string) bool {
	return l.peers[name] != nil && l.peers[name].lost && !c.state.Suspension.Covers(name)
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
		if r := l.refusals[v.Key()]; r != nil {
			n.RefusalOrder = r.order
		}
		if l.inBackoff(c, v.Key()) {
			// During the backoff, the capacity of a node that refused the VM is left to other VMs.
			n.Nodes = slices.DeleteFunc(slices.Sorted(maps.Keys(byName)), func(name string) bool {
				return v.Refused[name] != "" || !v.MayRunOn(name)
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
			moves = append(moves, state.Move{VM: v.Key(), Epoch: v.Epoch, To: to})
		}
		if ok == l.unschedulable[v.Key()] {
			l.unschedulable[v.Key()] = !ok
			if !ok {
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
	lost := []string{}
	for name, p := range c.lead.peers {
		if p.lost && c.state.Members[name] != nil {
			lost = append(lost, name)
		}
	}
	slices.Sort(lost)
	return lost
}

// Failover is the move of a VM away from a lost node, in an epoch.
type Failover struct {
	VM, From, To string
	Key          string // of the VM, whose name may have changed since
	Epoch        uint64
	Takeover     bool // by a secondary, without a restart
}

// keptFailovers is how many a node remembers.
const keptFailovers = 2048

// Failovers returns the latest failovers among the log entries that this node has applied since its start. The caller
// must not keep or change the result.
func (c *Core) Failovers() []Failover { return c.failovers }

// ownersBefore returns the owners of the VMs that an assignment or a takeover moves.
func (c *Core) ownersBefore(change *state.Change) map[string]string {
	a := change.Assign
	if x := change.Secondary; x != nil && x.Op == state.Promote {
		a = &state.Assign{Moves: []state.Move{{VM: x.VM}}}
	}
	if a == nil {
		return nil
	}
	owners := map[string]string{}
	for _, m := range a.Moves {
		if v := c.state.VMs[m.VM]; v != nil {
			owners[m.VM] = v.Owner
		}
	}
	return owners
}

// noteFailovers records the VMs that an assignment has moved from one node to another: only a lost owner causes that.
func (c *Core) noteFailovers(before map[string]string, moved []string) {
	for _, key := range moved {
		if v, from := c.state.VMs[key], before[key]; from != "" && v.Owner != "" && v.Owner != from {
			c.failovers = append(c.failovers, Failover{VM: v.Name, Key: key, From: from, To: v.Owner, Epoch: v.Epoch, Takeover: v.Promoted != 0})
		}
	}
	c.failovers = c.failovers[max(len(c.failovers)-keptFailovers, 0):]
}
