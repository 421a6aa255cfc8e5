package sim

import (
	"fmt"
	"time"

	"ringo/cluster/core/state"
)

// check verifies the invariants.
type check struct {
	sim    *Sim
	names  []string
	sums   map[uint64]uint64   // of the state, by log index
	last   uint64              // the highest index that any node has applied
	voters int                 // the highest count so far
	epochs map[string]*lastRun // the last run of each VM
	acked  map[string]uint64   // VM versions that were acknowledged to users

	History []Operation // of the owners of all VMs
	owned   map[string]*ownerChanges
}

// lastRun names the node and the epoch in which a VM ran last.
type lastRun struct {
	node  *node
	epoch uint64
}

// ownerChanges holds the times at which the last two owners of a VM were first seen in the log.
type ownerChanges struct {
	epoch        uint64
	last, before time.Duration
}

// Operation is a change of a VM's owner, or a sign that the owner runs it.
type Operation struct {
	VM, Node     string
	Epoch        uint64
	Change       bool
	Call, Return time.Duration
}

func (c *check) name(i int) string {
	for len(c.names) <= i {
		c.names = append(c.names, fmt.Sprintf("vm%d", len(c.names)))
	}
	return c.names[i]
}

// checkExclusive is called when a VM begins to run on a node, or gets more time there.
func (c *check) checkExclusive(n *node, name string, g *guest) {
	for _, o := range c.sim.nodes {
		if h := o.guests[name]; o != n && h != nil && o.running(h) {
			c.sim.fail("%s runs on %s in epoch %d until %v, and on %s in epoch %d until %v", name,
				n.name, g.epoch, n.trueTime(g.until), o.name, h.epoch, o.trueTime(h.until))
		}
	}
	if v := n.core.State().VMs[name]; v != nil && !v.MayRunOn(n.name) {
		c.sim.fail("%s runs on %s, and may run only on %v", name, n.name, v.Nodes)
	}
	r := c.epochs[name]
	if r == nil {
		r = &lastRun{}
		c.epochs[name] = r
	}
	if g.epoch < r.epoch || g.epoch == r.epoch && r.node != nil && n != r.node {
		c.sim.fail("%s runs on %s in epoch %d after it ran on %s in epoch %d", name, n.name, g.epoch, r.node.name, r.epoch)
	}
	r.node, r.epoch = n, g.epoch
}

// checkResume is called when a frozen VM gets a new epoch. Its memory must come from the VM's last run.
func (c *check) checkResume(n *node, name string, g *guest) {
	if r := c.epochs[name]; r != nil && (r.node != n || r.epoch != g.epoch) {
		c.sim.fail("%s goes on on %s with its memory of epoch %d, after it ran on %s in epoch %d", name, n.name, g.epoch, r.node.name, r.epoch)
	}
}

// recordRun is called when a VM stops or has stopped by itself: it ran from g.since until now, or
// until its lease expired.
func (c *check) recordRun(n *node, name string, g *guest) {
	if g.frozen || g.halted {
		return
	}
	for _, at := range []time.Duration{g.since, max(g.since, min(c.sim.now, n.trueTime(g.until)))} {
		c.History = append(c.History, Operation{VM: name, Node: n.name, Epoch: g.epoch, Call: at, Return: at})
	}
}

// checkAgreement checks that a node has the same state as the other nodes had at the same log index.
func (c *check) checkAgreement(n *node) {
	s, at := n.core.State(), n.core.Applied()
	if s == nil || at == n.seen {
		return
	}
	n.seen = at
	if sum, ok := c.sums[at]; ok && sum != s.Sum {
		c.sim.fail("%s does not agree about entry %d of the log", n.name, at)
	}
	c.sums[at] = s.Sum
	if at <= c.last {
		return
	}
	c.last = at
	if voters, _ := n.core.Voters(); c.sim.Late && len(voters) > c.voters {
		// At this moment one of two voters may not know yet that there are three.
		if c.voters = len(voters); c.voters == 3 && c.sim.net.cut != nil && c.sim.chance(0.7) {
			c.sim.isolate(c.sim.nodes[c.sim.rand.IntN(2)])
		}
	}
	for i := range c.sim.VMs {
		if v := s.VMs[c.name(i)]; v != nil {
			c.recordOwner(v)
		}
	}
}

func (c *check) recordOwner(v *state.VM) {
	o := c.owned[v.Name]
	if o == nil {
		o = &ownerChanges{}
		c.owned[v.Name] = o
	}
	if v.Epoch < o.epoch {
		c.sim.fail("the epoch of %s falls from %d to %d", v.Name, o.epoch, v.Epoch)
	}
	if v.Epoch == o.epoch {
		return
	}
	// The proposer of a change knew at least the change before the last.
	c.History = append(c.History, Operation{VM: v.Name, Node: v.Owner, Epoch: v.Epoch, Change: true, Call: o.before, Return: c.sim.now})
	o.epoch, o.before, o.last = v.Epoch, o.last, c.sim.now
}

// end runs after the faults: it records the VMs that still run, and looks for lost entries.
func (c *check) end() {
	for _, n := range c.sim.nodes {
		for i := range c.sim.VMs {
			if g := n.guests[c.name(i)]; g != nil {
				c.recordRun(n, c.name(i), g)
			}
		}
	}
	l := c.sim.leader()
	if l == nil {
		return
	}
	if l.core.Applied() < c.last {
		c.sim.fail("the leader knows %d entries of the log, and %d were decided", l.core.Applied(), c.last)
	}
	for name, version := range c.acked {
		if v := l.core.State().VMs[name]; v == nil || v.Version < version {
			c.sim.fail("a change of %s is lost, of which a user was told", name)
		}
	}
}
