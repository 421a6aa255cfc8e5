package core

import (
	"fmt"
	"slices"

	"ringo/cluster/core/state"
)

// joinState is the state of a node that has no log and asks for a Raft ID.
type joinState struct {
	oldID   uint64 // an ID that it has given up
	next    Time   // when it asks again
	heard   Mark   // of the leader's last answer
	refusal string // why it was refused
}

// request asks the members for a Raft ID.
func (j *joinState) request(c *Core) {
	if c.id != 0 || c.node != nil || c.now < j.next {
		return
	}
	j.next = c.now + 5*tickInterval
	for _, peer := range c.o.Peers {
		if peer != c.o.Name {
			c.send(&Message{To: peer, Join: &Join{
				Boot: c.o.Boot, Not: j.oldID, Heard: j.heard, Memory: c.o.Memory, CPUs: c.o.CPUs, Succeeds: c.predecessors(),
			}})
		}
	}
}

// rejoin discards this node's vote and log, to join again under a new ID. Its VMs freeze when the
// lease expires, and resume if they have not failed over by then.
func (c *Core) rejoin(why string) {
	c.notice(Notice{Kind: Rejoining, Text: "joins the cluster again: " + why})
	if c.state != nil { // members may have come since this node started
		c.o.Peers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.o.Peers, c.state.Names()))))
	}
	c.join = joinState{oldID: c.id, next: c.now}
	c.raftState = raftState{}
	c.lead = nil
	c.lease.pendingGrant = nil
	c.lease.leaderMark = Mark{}
	c.quorumDisk = quorumDiskState{}
	c.out.Writes = append(c.out.Writes, &Write{Forget: true})
}

// handleJoin answers a request for a Raft ID, on the leader.
func (l *leaderState) handleJoin(c *Core, m *Message) {
	j, member := m.Join, c.state.Members[m.From]
	answer := &Welcome{Boot: j.Boot, Mark: l.mark(c)}
	start := &state.Register{Name: m.From, ID: c.state.LastID + 1, Boot: j.Boot, Memory: j.Memory, CPUs: j.CPUs, Succeeds: j.Succeeds}
	if c.state.Suspension.Active() {
		start.Former = j.Not
	}
	switch {
	case member == nil:
		answer.Refused = fmt.Sprintf("is not taken: %s is not a member of this cluster; let it join first", m.From)
	case member.ID != 0 && member.Boot == j.Boot && member.ID != j.Not:
		answer.ID = member.ID
	case !c.o.follows(j.Heard, answer.Mark): // a node that does not hear the leader must not displace another
	case c.state.SuspensionBars(start):
		answer.Refused = fmt.Sprintf("waits until the suspension of HA expires: it has no log, and another node with the name %s may run VMs", m.From)
	case l.register(c, member, start):
		return
	default:
		answer.Refused = fmt.Sprintf("waits: a node with the name %s is active, or was until a moment ago", m.From)
	}
	c.send(&Message{To: m.From, Welcome: answer})
}

// handleWelcome starts Raft with an empty log once the leader has assigned an ID.
func (j *joinState) handleWelcome(c *Core, m *Message) {
	w := m.Welcome
	if w.Boot != c.o.Boot {
		return
	}
	if c.id != 0 {
		c.lease.renewSent = 0 // this start is registered now, so the next tick asks for a lease
		c.hurryIfSuccessor()
		return
	}
	if w.ID == 0 {
		if !c.o.follows(j.heard, w.Mark) {
			j.next = c.now // now that the leader has been heard
		}
		j.heard = w.Mark
		if w.Refused != "" && j.refusal != w.Refused {
			j.refusal = w.Refused
			c.notice(Notice{Kind: Refused, Text: w.Refused})
		}
		return
	}
	if w.ID <= j.oldID {
		return
	}
	c.id, c.generation = w.ID, m.Generation
	first := &Write{Forget: true}
	c.write(first)
	c.open(&Stored{ID: c.id, Generation: c.generation})
}

// awaitsRestart reports whether a new start of a member waits for a lease that is no longer renewed.
func (l *leaderState) awaitsRestart(c *Core, p *peer) bool {
	return p.pendingStart != nil && c.now-p.granted > c.o.maxMarkAge()
}

// register proposes the start of a member. It waits while an earlier start may still run VMs.
func (l *leaderState) register(c *Core, m *state.Member, e *state.Register) bool {
	p := l.peer(m.Name)
	if m.Boot != e.Boot && m.Boot != 0 && !e.IsSuccessor(m) && c.now < l.leaseExpiry(c, p) {
		p.pendingStart, p.pendingAt = e, c.now
		return false
	}
	p.pendingStart = nil
	if !p.registering {
		p.registering = c.node.Propose((&state.Change{Register: e}).Encode()) == nil
	}
	return true
}
