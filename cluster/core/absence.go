package core

import (
	"slices"
	"time"
)

// MaxAbsence is how long the leader waits for a member that restarts live, before it fails its VMs over. Waiting is always
// safe, so another member that becomes the leader may know nothing of it.
const MaxAbsence = time.Minute

// grantedAbsences has, by member, the end of the absence that this node has granted as the leader. It outlasts the term:
// the survivor of a pair loses its term with the other's vote, and leads again by the quorum disk.
type grantedAbsences map[string]Time

func (c *Core) isAway(member string) bool { return c.absences[member] > c.now }

// absenceState is this node's request for an absence.
type absenceState struct {
	asked   bool
	since   Time
	granted uint64 // the term of the leader that has taken it last; 0 if none has
}

func (a *absenceState) wanted() time.Duration {
	if a.asked {
		return MaxAbsence
	}
	return 0
}

func (a *absenceState) noteGrant(g *Grant) {
	if a.asked && g.Away && g.Sent >= a.since {
		a.granted = g.Mark.Term
	}
}

// SetAbsence asks for an absence with each lease from now on, or ends that. A leader hands over to another member.
func (c *Core) SetAbsence(now Time, ask bool) {
	c.now = now
	c.absence = absenceState{asked: ask, since: now}
	if c.node != nil && c.leader != 0 {
		c.lease.sendRenew(c, c.Leader())
	}
	c.changed = true
	c.advance()
}

// MayBeAbsent reports whether the present leader has granted the absence. This node leads then only if no other votes.
func (c *Core) MayBeAbsent() bool {
	return c.absence.granted == c.term && c.Leased() && (c.lead == nil || len(c.conf.GetVoters()) == 1)
}

// stepAside moves the leader away from a node that is about to restart. It prefers a member that the leader would not
// leave again at once.
func (l *leaderState) stepAside(c *Core) {
	const retry = 2 * electionTicks * tickInterval // Raft gives a transfer up after one election timeout
	if !c.absence.asked || l.assigning || l.lastTransfer >= c.absence.since && c.now < l.lastTransfer+retry {
		return
	}
	sites := c.state.Sites()
	var best uint64
	bestRank := 0
	for _, name := range c.state.Names() {
		m, p := c.state.Members[name], l.peer(name)
		if m.ID == c.id || !c.isVoter(m.ID) || p.suspect || c.isAway(name) {
			continue
		}
		rank := max(slices.Index(sites, m.Site), 0)
		if m.Witness {
			rank = len(sites) + 1
		}
		if best == 0 || rank < bestRank {
			best, bestRank = m.ID, rank
		}
	}
	if best != 0 {
		l.lastTransfer = c.now
		c.node.TransferLeader(best)
	}
}

// predecessors returns Options.Succeeds until the cluster has registered this start.
func (c *Core) predecessors() []uint64 {
	if c.Registered() != nil {
		return nil
	}
	return c.o.Succeeds
}

// hurryIfSuccessor asks for a lease without waiting for the next tick, since guests stand still until it comes.
func (c *Core) hurryIfSuccessor() {
	if len(c.o.Succeeds) > 0 && c.node != nil && c.leader != 0 {
		c.lease.sendRenew(c, c.Leader())
	}
}
