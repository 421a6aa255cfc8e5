package core

import "time"

// leaseState is this node's view of its lease.
type leaseState struct {
	end          Time // the VMs may run until then
	renewSent    Time // when the last request was sent
	leaderMark   Mark // of the leader's last answer
	newLeader    bool // it has become ready since the last request
	pendingGrant *Grant
	usedSent     Time   // when the request of the last grant in use was sent
	reads        []read // the oldest first
}

// renewalsPerLease is how often a lease is renewed within its duration.
const renewalsPerLease = 6

// maxMarkAge limits the age, by the leader's clock, of the last answer that a lease request quotes.
// So a node that does not hear the leader gets no lease and its VMs can fail over, and a delayed
// request has no effect.
func (o *Options) maxMarkAge() time.Duration { return o.Lease / 3 }

// follows reports whether n is of the same term as m, and at most maxMarkAge later.
func (o *Options) follows(m, n Mark) bool { return m.Term == n.Term && n.At-m.At <= o.maxMarkAge() }

// renew asks the leader to extend the lease. A removed node is sent no more of the log and may
// not know the leader, so it asks all members until one confirms that it is gone.
func (l *leaseState) renew(c *Core) {
	switch {
	case c.node == nil || !l.renewalDue(c):
	case c.pendingReady != nil && c.now-c.pendingSince > c.o.Lease:
		// While its disk hangs or fails, a node cannot follow the log, and so cannot use a
		// lease. As long as it asked for one, the leader would leave its VMs to it.
	case c.state != nil && c.state.Members[c.o.Name] == nil && c.lead == nil:
		for _, name := range c.state.Names() {
			l.sendRenew(c, name)
		}
	case c.leader != 0:
		l.sendRenew(c, c.Leader())
	}
}

func (l *leaseState) renewalDue(c *Core) bool {
	return l.newLeader || c.now >= l.renewSent+c.o.Lease/renewalsPerLease-tickInterval/2
}

// askIfReplaced sends a lease request to a member that addresses this node by a later Raft ID. A node
// that has started with an outdated log learns of no leader otherwise. The leader answers with Gone.
func (l *leaseState) askIfReplaced(c *Core, from string) {
	if l.renewalDue(c) {
		l.sendRenew(c, from)
	}
}

func (l *leaseState) sendRenew(c *Core, to string) {
	l.renewSent, l.newLeader = c.now, false
	c.send(&Message{To: to, Renew: &Renew{
		ID: c.id, Boot: c.o.Boot, Memory: c.o.Memory, CPUs: c.o.CPUs, Sent: c.now, Heard: l.leaderMark,
		Succeeds: c.predecessors(), Away: c.absence.wanted(),
	}})
}

// handleGrant handles the leader's answer to a lease request.
func (l *leaseState) handleGrant(c *Core, g *Grant) {
	if g.Boot != c.o.Boot || g.Sent > c.now {
		return
	}
	if g.Gone {
		if c.lead != nil {
			return // it leads until the others vote without it
		}
		c.rejoin("its place was given to another start of this node")
		return
	}
	last := l.leaderMark
	if g.Mark.Term > l.leaderMark.Term || g.Mark.At > l.leaderMark.At {
		l.leaderMark = g.Mark
	}
	if g.Lease == 0 {
		// Only a new mark can change the answer. A deposed leader would otherwise ask itself for ever.
		if !c.o.follows(last, l.leaderMark) {
			l.sendRenew(c, c.Leader())
		}
		return
	}
	c.absence.noteGrant(g)
	if l.pendingGrant == nil || g.Sent > l.pendingGrant.Sent {
		l.pendingGrant = g
	}
	l.use(c)
}

// use extends the VMs' deadline once this node has applied all that the leader had when it
// granted the lease: a VM may have another owner now.
func (l *leaseState) use(c *Core) {
	g := l.pendingGrant
	if g == nil || c.applied < g.Index {
		return
	}
	l.pendingGrant = nil
	l.completeReads(c, g.Sent)
	until := g.Sent + g.Lease - c.o.Margin
	if until <= l.end || until <= c.now {
		return
	}
	l.end = until
	c.command(Command{Kind: Extend, Until: c.runUntil()})
	c.vms.reconcileDue(c)
}

// Leased reports whether this node holds a lease, and so may run VMs.
func (c *Core) Leased() bool { return c.now < c.lease.end }
