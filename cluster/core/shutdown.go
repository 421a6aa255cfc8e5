package core

import (
	"time"

	"ringo/cluster/core/state"
)

const (
	// returnTime is how long a cluster with quorum waits for the other nodes after a shutdown. VMs that started
	// without them would make the mirror legs on their disks stale.
	returnTime = 2 * time.Minute
	// settleTime lets the last node open its LUNs.
	settleTime = 5 * time.Second
)

// returnWatch ends a shutdown of the cluster when its nodes are back. It is the leader's, which may be a witness.
type returnWatch struct {
	lastOn, lastMissing Time // when a node had not powered off yet; when one was not back
	nextProposal        Time
}

func (w *returnWatch) check(c *Core) {
	p := c.state.Policy
	if p.Shutdown == nil {
		w.lastOn, w.lastMissing = c.now, c.now
		return
	}
	for name := range p.Shutdown.Nodes {
		switch m := c.state.Members[name]; {
		case m == nil:
		case c.lead.peer(name).lost:
			w.lastMissing = c.now
		case p.Shutdown.Stops(name, m.Boot):
			w.lastOn, w.lastMissing = c.now, c.now
		}
	}
	if c.now < w.nextProposal || c.now < w.lastMissing+settleTime && c.now < w.lastOn+returnTime {
		return
	}
	p.Shutdown, w.nextProposal = nil, c.now+settleTime
	if c.node.Propose((&state.Change{Policy: &p}).Encode()) == nil {
		c.notice(Notice{Kind: Restarted, Text: "ends the shutdown, so the VMs that were on start"})
	}
}
