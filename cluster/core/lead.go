package core

import (
	"encoding/binary"
	"time"

	"go.etcd.io/raft/v3"

	"ringo/cluster/core/state"
)

// lead is what a leader keeps in mind. All of it is void in the next term: a new leader
// waits as long as any lease of an earlier one can last.
type lead struct {
	term  uint64
	since Time
	peers map[string]*peer

	// An assignment is under way until it is seen in the log. Who may lose a VM by it
	// gets no lease meanwhile.
	assigning bool
	losers    map[string]bool

	// Requests for leases wait until a majority has said that this node still leads.
	round        uint64
	asking, next []renewal

	reformed Time // when the voters were last changed
	closing  bool // the tie-break, because the voters shall change
	closed   bool // so that they may
	noRoom   map[string]bool
	refusals map[string]*refusals
}

// refusals are those of a VM that nodes could not have.
type refusals struct {
	count int
	next  Time           // when one of these nodes may get it again
	turns map[string]int // by node: count at its last refusal
}

// peer is a member, as the leader hears it.
type peer struct {
	granted  Time         // when the request of its last lease came
	entered  Time         // when it got its place, which nobody else takes from it at once
	heard    Time         // when it last sent a request, having heard the leader itself; 0: never
	gap, dev Time         // between two requests, and how much that differs
	entering bool         // a new start of it is on its way into the log
	waits    *state.Enter // likewise, until no lease of the earlier one can last
	waited   Time         // when it last asked
	suspect  bool
	lost     bool
}

// renewal is a request for a lease.
type renewal struct {
	from string
	came Time
	Renew
}

func newLead(c *Core) *lead {
	return &lead{term: c.term, since: c.now, peers: map[string]*peer{}, losers: map[string]bool{}, noRoom: map[string]bool{}, refusals: map[string]*refusals{}}
}

func (l *lead) peer(name string) *peer {
	p := l.peers[name]
	if p == nil {
		p = &peer{granted: l.since}
		l.peers[name] = p
	}
	return p
}

// over is when no lease of a member can last any more.
func (l *lead) over(c *Core, p *peer) Time { return max(p.granted, p.entered) + c.o.Lease + c.o.Margin }

func (l *lead) mark(c *Core) Mark { return Mark{l.term, c.now} }

// note counts a sign of life.
func (p *peer) note(now Time) {
	if p.heard != 0 {
		gap := min(now-p.heard, 2*time.Second)
		if p.gap == 0 {
			p.gap = gap
		}
		off := gap - p.gap
		p.gap += off / 8
		p.dev += (max(off, -off) - p.dev) / 4
	}
	p.heard = now
}

// silent says whether a member has not been heard for longer than its link explains.
func (l *lead) silent(c *Core, p *peer) bool {
	usual := min(max(p.gap, c.o.Lease/renewals)+4*p.dev, c.o.Lease/3) + c.o.Lease/renewals
	return c.now-max(p.heard, l.since) > usual
}

// renewal answers a member that wants a lease.
func (c *Core) renewal(from string, r *Renew) {
	if !c.settled() {
		return
	}
	l, m := c.lead, c.state.Members[from]
	answer := func(g Grant) {
		g.Boot, g.Sent, g.Mark = r.Boot, r.Sent, l.mark(c)
		c.send(&Message{To: from, Grant: &g})
	}
	// A member that was dismissed erases its log when it hears Gone, so it is not told
	// while a majority may still need its vote.
	leaving := m == nil && c.configured(r.ID)
	if !leaving && (m == nil || m.ID != r.ID) {
		answer(Grant{Gone: true})
		return
	}
	if !c.o.follows(r.Heard, l.mark(c)) {
		answer(Grant{})
		return
	}
	p := l.peer(from)
	p.note(c.now)
	if leaving {
		answer(Grant{})
		return
	}
	if m.Boot != r.Boot {
		l.enter(c, m, &state.Enter{Name: from, ID: r.ID, Boot: r.Boot, Memory: r.Memory, CPUs: r.CPUs})
		answer(Grant{})
		return
	}
	l.next = append(l.next, renewal{from, c.now, *r})
	l.ask(c)
}

// ask begins a round of questions whether this node leads, one at a time.
func (l *lead) ask(c *Core) {
	if len(l.asking) > 0 || len(l.next) == 0 {
		return
	}
	l.asking, l.next = l.next, nil
	l.round++
	c.node.ReadIndex(binary.BigEndian.AppendUint64(nil, l.round))
}

// askAgain replaces the round under way after the voters have changed: Raft never ends one
// that waits for a voter who is gone if the leader is the only one left.
func (l *lead) askAgain(c *Core) {
	l.asking, l.next = nil, append(l.asking, l.next...)
	l.ask(c)
}

// confirmed grants leases when a majority has answered.
func (l *lead) confirmed(c *Core, states []raft.ReadState) {
	for _, s := range states {
		if binary.BigEndian.Uint64(s.RequestCtx) != l.round {
			continue
		}
		for _, r := range l.asking {
			l.grant(c, r)
		}
		l.asking = nil
		l.ask(c)
	}
}

func (l *lead) grant(c *Core, r renewal) {
	m, p := c.state.Members[r.from], l.peer(r.from)
	g := &Grant{Boot: r.Boot, Sent: r.Sent, Mark: l.mark(c)}
	if m != nil && m.ID == r.ID && m.Boot == r.Boot && !p.entering && !l.losers[r.from] {
		p.granted = max(p.granted, r.came)
		g.Lease, g.Index = c.o.Lease, c.applied
	}
	c.send(&Message{To: r.from, Grant: g})
}

// applied notes what is no longer under way.
func (l *lead) applied(c *Core, change *state.Change) {
	switch {
	case change.Assign != nil && change.Assign.Term == l.term:
		l.assigning = false
		clear(l.losers)
	case change.Hand != nil && change.Hand.Why != "":
		l.refused(c, change.Hand.VM, change.Hand.From)
	case change.Define != nil:
		delete(l.refusals, change.Define.Name)
	case change.Turn != nil:
		delete(l.refusals, change.Turn.VM)
	case change.Delete != nil:
		delete(l.refusals, change.Delete.VM)
		delete(l.noRoom, change.Delete.VM)
	case change.Enter != nil:
		e := change.Enter
		l.peer(e.Name).entering = false
		if m := c.state.Members[e.Name]; m != nil && m.ID == e.ID && m.Boot == e.Boot {
			p := l.peer(e.Name)
			p.heard, p.entered = c.now, c.now
			c.send(&Message{To: e.Name, Welcome: &Welcome{Boot: e.Boot, ID: e.ID}})
		}
	}
}

// work is what a leader does by itself.
func (l *lead) work(c *Core) {
	for _, name := range c.state.Names() {
		l.watch(c, name)
	}
	l.assign(c)
	l.reform(c)
	c.openTie()
}

// watch notices when a member is lost, and when it is back.
func (l *lead) watch(c *Core, name string) {
	p := l.peer(name)
	if e := p.waits; e != nil && c.now >= l.over(c, p) && c.now-p.waited <= c.o.fresh() {
		l.enter(c, c.state.Members[name], e)
	}
	suspect := c.state.Members[name].ID != 0 && l.silent(c, p)
	if suspect != p.suspect {
		p.suspect = suspect
		kind, text := Back, "is heard again"
		if suspect {
			kind, text = Suspect, "is not heard"
		}
		c.notice(Notice{Kind: kind, Node: name, Text: text})
	}
	lost := suspect && c.now >= l.over(c, p)
	if lost && !p.lost {
		c.notice(Notice{Kind: Lost, Node: name, Text: "is lost: its lease has run out"})
	}
	p.lost = lost
}
