package core

import (
	"fmt"
	"slices"

	"ringo/cluster/core/state"
)

// arrival is how a node without a log gets an ID.
type arrival struct {
	not   uint64 // an ID that it had and has given up
	next  Time   // when it asks again
	heard Mark   // of a leader's last answer
	said  string // why it was refused
}

// arrive asks the members for an ID.
func (c *Core) arrive() {
	if c.id != 0 || c.node != nil || c.now < c.arrival.next {
		return
	}
	c.arrival.next = c.now + 5*beat
	for _, peer := range c.o.Peers {
		if peer != c.o.Name {
			c.send(&Message{To: peer, Join: &Join{Boot: c.o.Boot, Not: c.arrival.not, Heard: c.arrival.heard, Memory: c.o.Memory, CPUs: c.o.CPUs}})
		}
	}
}

// resign gives up this node's vote and log, to join again under another ID. Its VMs stand
// still when their lease ends, and go on if nobody has taken them by then.
func (c *Core) resign(why string) {
	c.notice(Notice{Kind: Resigned, Text: "joins the cluster again: " + why})
	if c.state != nil { // members may have come since this node started
		c.o.Peers = slices.Compact(slices.Sorted(slices.Values(slices.Concat(c.o.Peers, c.state.Names()))))
	}
	c.arrival = arrival{not: c.id, next: c.now}
	c.voting = voting{}
	c.lead, c.offers, c.heard, c.tie = nil, nil, Mark{}, tie{}
	c.out.Writes = append(c.out.Writes, &Write{Forget: true})
}

// joins is for the leader: a node wants an ID.
func (c *Core) joins(m *Message) {
	if !c.settled() {
		return
	}
	j, member := m.Join, c.state.Members[m.From]
	answer := &Welcome{Boot: j.Boot, Mark: c.lead.mark(c)}
	switch {
	case member == nil:
		answer.Refused = fmt.Sprintf("is not taken: %s is no member of this cluster; let it join first", m.From)
	case member.ID != 0 && member.Boot == j.Boot && member.ID != j.Not:
		answer.ID = member.ID
	case !c.o.follows(j.Heard, answer.Mark): // who does not hear this node must not take another one's place
	case c.lead.enter(c, member, &state.Enter{Name: m.From, ID: c.state.LastID + 1, Boot: j.Boot, Memory: j.Memory, CPUs: j.CPUs}):
		return
	default:
		answer.Refused = fmt.Sprintf("waits: a node with the name %s is at work, or was until a moment ago", m.From)
	}
	c.send(&Message{To: m.From, Welcome: answer})
}

// welcome begins to vote with an empty log.
func (c *Core) welcome(m *Message) {
	w := m.Welcome
	if w.Boot != c.o.Boot {
		return
	}
	if c.id != 0 {
		c.sent = 0 // the next beat asks for a lease, as this start is known now
		return
	}
	if w.ID == 0 {
		if !c.o.follows(c.arrival.heard, w.Mark) {
			c.arrival.next = c.now // now that the leader has been heard
		}
		c.arrival.heard = w.Mark
		if w.Refused != "" && c.arrival.said != w.Refused {
			c.arrival.said = w.Refused
			c.notice(Notice{Kind: Refused, Text: w.Refused})
		}
		return
	}
	if w.ID <= c.arrival.not {
		return
	}
	c.id, c.generation = w.ID, m.Generation
	first := &Write{Forget: true}
	c.write(first)
	c.open(&Stored{ID: c.id, Generation: c.generation})
}

// enter proposes a member's start. While an earlier one may still run its VMs it waits.
func (l *lead) enter(c *Core, m *state.Member, e *state.Enter) bool {
	p := l.peer(m.Name)
	if m.Boot != e.Boot && m.Boot != 0 && c.now < l.over(c, p) {
		p.waits, p.waited = e, c.now
		return false
	}
	p.waits = nil
	if !p.entering {
		p.entering = c.node.Propose((&state.Change{Enter: e}).Encode()) == nil
	}
	return true
}
