package core

import (
	"encoding/binary"
	"time"

	"go.etcd.io/raft/v3"

	"ringo/cluster/core/state"
)

// leaderState is the volatile state of a leader, valid for one term. A new leader waits as long as
// a lease granted by an earlier one can last.
type leaderState struct {
	term  uint64
	since Time
	peers map[string]*peer

	// An assignment is pending until it is applied. Meanwhile the nodes that may lose a VM by it
	// get no lease.
	assigning bool
	losingVMs map[string]bool

	lastReview review

	// admitted has the demand for room of each request that is proposed, and not yet applied.
	admitted map[uint64]int

	// Lease requests wait until a quorum has confirmed that this node still leads.
	round              uint64
	confirming, queued []renewal

	lastConfChange Time // when the voters were last changed
	lastTransfer   Time // when leadership was last offered to another member
	disarming      bool // the quorum disk, because the voters have to change
	disarmed       bool // so the voters may change
	unschedulable  map[string]bool
	refusals       map[string]*refusals
	returns        returnWatch
	secondaries    secondaryScheduler
}

// refusals records the nodes that refused one VM.
type refusals struct {
	count int
	next  Time           // the end of the backoff
	order map[string]int // by node: count at its last refusal
}

// peer is the leader's view of a member.
type peer struct {
	granted      Time            // when the request of its last lease came
	registered   Time            // when its start was registered; no other start replaces it at once
	lastHeard    Time            // when it last sent a request, having heard the leader itself; 0: never
	gap, dev     Time            // mean interval between requests, and mean deviation
	registering  bool            // its new start is proposed and not yet applied
	pendingStart *state.Register // a new start that waits for the old one's lease to expire
	pendingAt    Time            // when that start last asked
	suspect      bool
	recovered    Time // when it last ceased to be suspect
	lost         bool
}

// renewal is a request for a lease.
type renewal struct {
	from string
	came Time
	Renew
}

func newLeaderState(c *Core) *leaderState {
	return &leaderState{
		term: c.term, since: c.now, returns: returnWatch{lastOn: c.now, lastMissing: c.now},
		peers: map[string]*peer{}, losingVMs: map[string]bool{}, admitted: map[uint64]int{},
		unschedulable: map[string]bool{}, refusals: map[string]*refusals{},
	}
}

func (l *leaderState) peer(name string) *peer {
	p := l.peers[name]
	if p == nil {
		p = &peer{granted: l.since}
		l.peers[name] = p
	}
	return p
}

// leaseExpiry returns the time by which every lease of a member has expired.
func (l *leaderState) leaseExpiry(c *Core, p *peer) Time {
	return max(p.granted, p.registered) + c.o.Lease + c.o.Margin
}

func (l *leaderState) mark(c *Core) Mark { return Mark{l.term, c.now} }

// recordHeartbeat notes a sign of life.
func (p *peer) recordHeartbeat(now Time) {
	if p.lastHeard != 0 {
		gap := min(now-p.lastHeard, 2*time.Second)
		if p.gap == 0 {
			p.gap = gap
		}
		off := gap - p.gap
		p.gap += off / 8
		p.dev += (max(off, -off) - p.dev) / 4
	}
	p.lastHeard = now
}

// overdue reports whether a member has been silent for longer than its usual interval and jitter
// explain.
func (l *leaderState) overdue(c *Core, p *peer) bool {
	usual := min(max(p.gap, c.o.Lease/renewalsPerLease)+4*p.dev, c.o.Lease/3) + c.o.Lease/renewalsPerLease
	return c.now-max(p.lastHeard, l.since) > usual
}

// handleRenew answers a lease request, on the leader.
func (l *leaderState) handleRenew(c *Core, from string, r *Renew) {
	m := c.state.Members[from]
	answer := func(g Grant) {
		g.Boot, g.Sent, g.Mark = r.Boot, r.Sent, l.mark(c)
		c.send(&Message{To: from, Grant: &g})
	}
	// A removed member erases its log when it receives Gone, so it is not told while a quorum may
	// still need its vote.
	leaving := m == nil && c.isVoter(r.ID)
	if !leaving && (m == nil || m.ID != r.ID) {
		answer(Grant{Gone: true})
		return
	}
	if !c.o.follows(r.Heard, l.mark(c)) {
		answer(Grant{})
		return
	}
	p := l.peer(from)
	p.recordHeartbeat(c.now)
	if leaving {
		answer(Grant{})
		return
	}
	if m.Boot != r.Boot {
		l.register(c, m, &state.Register{Name: from, ID: r.ID, Boot: r.Boot, Memory: r.Memory, CPUs: r.CPUs, Succeeds: r.Succeeds})
		answer(Grant{})
		return
	}
	l.queued = append(l.queued, renewal{from, c.now, *r})
	l.startReadIndex(c)
}

// startReadIndex begins a round that confirms leadership with a quorum. Only one runs at a time.
func (l *leaderState) startReadIndex(c *Core) {
	if len(l.confirming) > 0 || len(l.queued) == 0 {
		return
	}
	l.confirming, l.queued = l.queued, nil
	l.round++
	c.node.ReadIndex(binary.BigEndian.AppendUint64(nil, l.round))
}

// restartReadIndex replaces the current round after the voters have changed: Raft never ends a
// round that waits for a removed voter if the leader is the only voter left.
func (l *leaderState) restartReadIndex(c *Core) {
	l.confirming, l.queued = nil, append(l.confirming, l.queued...)
	l.startReadIndex(c)
}

// grantConfirmed grants the leases of a round that a quorum has confirmed.
func (l *leaderState) grantConfirmed(c *Core, states []raft.ReadState) {
	for _, s := range states {
		if binary.BigEndian.Uint64(s.RequestCtx) != l.round {
			continue
		}
		for _, r := range l.confirming {
			l.grant(c, r)
		}
		l.confirming = nil
		l.startReadIndex(c)
	}
}

func (l *leaderState) grant(c *Core, r renewal) {
	m, p := c.state.Members[r.from], l.peer(r.from)
	g := &Grant{Boot: r.Boot, Sent: r.Sent, Mark: l.mark(c)}
	if m != nil && m.ID == r.ID && m.Boot == r.Boot && !p.registering && !l.losingVMs[r.from] {
		p.granted = max(p.granted, r.came)
		g.Lease, g.Index = c.o.Lease, c.applied
		g.Away = r.Away > 0
		c.absences[r.from] = r.came + min(r.Away, MaxAbsence)
	}
	c.send(&Message{To: r.from, Grant: g})
}

// applied updates the leader's state for an applied change.
func (l *leaderState) applied(c *Core, change *state.Change) {
	l.secondaries.applied(change)
	delete(l.admitted, change.Request)
	switch {
	case change.Assign != nil && change.Assign.Term == l.term:
		l.assigning = false
		clear(l.losingVMs)
	case change.Handover != nil && change.Handover.Why != "":
		l.recordRefusal(c, change.Handover.VM, change.Handover.From)
	case change.Define != nil:
		delete(l.refusals, change.Define.Key())
	case change.SetPower != nil:
		delete(l.refusals, change.SetPower.VM)
	case change.Delete != nil:
		delete(l.refusals, change.Delete.VM)
		delete(l.unschedulable, change.Delete.VM)
	case change.Register != nil:
		e := change.Register
		l.peer(e.Name).registering = false
		if m := c.state.Members[e.Name]; m != nil && m.ID == e.ID && m.Boot == e.Boot {
			p := l.peer(e.Name)
			p.lastHeard, p.registered = c.now, c.now
			c.send(&Message{To: e.Name, Welcome: &Welcome{Boot: e.Boot, ID: e.ID}})
		}
	}
}

// reconcile is the leader's periodic work: failure detection, failover, voters and the quorum disk.
func (l *leaderState) reconcile(c *Core) {
	for _, name := range c.state.Names() {
		l.checkLiveness(c, name)
	}
	l.returns.check(c)
	l.assignVMs(c)
	l.assignSecondaries(c)
	l.reconcileVoters(c)
	l.transferLeadership(c)
	l.stepAside(c)
	c.quorumDisk.arm(c)
}

// checkLiveness marks a member as suspect, lost or recovered.
func (l *leaderState) checkLiveness(c *Core, name string) {
	p := l.peer(name)
	if e := p.pendingStart; e != nil && c.now >= l.leaseExpiry(c, p) && c.now-p.pendingAt <= c.o.maxMarkAge() {
		l.register(c, c.state.Members[name], e)
	}
	suspect := c.state.Members[name].ID != 0 && l.overdue(c, p)
	if suspect != p.suspect {
		p.suspect = suspect
		kind, text := Recovered, "answers again"
		if suspect {
			kind, text = Suspect, "does not answer"
		} else {
			p.recovered = c.now
		}
		c.notice(Notice{Kind: kind, Node: name, Text: text})
	}
	lost := suspect && c.now >= max(l.leaseExpiry(c, p), c.absences[name])
	if lost && !p.lost {
		c.notice(Notice{Kind: Lost, Node: name, Text: "is lost: its lease has expired"})
	}
	p.lost = lost
}
