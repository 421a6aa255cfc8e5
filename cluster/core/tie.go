package core

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// Record is what two voters without a third one have on a disk that both reach. It says
// who may go on without the other, and changes only by compare-and-write.
type Record struct {
	Sequence   uint64   // rises with each change
	Generation uint64   // rises when a node goes on alone
	May        []uint64 // IDs that may go on alone
	By         uint64   // who has written it
}

// Equal says whether two records are the same.
func (r Record) Equal(o Record) bool {
	return r.Sequence == o.Sequence && r.Generation == o.Generation && r.By == o.By && slices.Equal(r.May, o.May)
}

// Swap asks for the record to be changed, if it is still as expected. The answer is
// Recorded, with what is there then.
type Swap struct {
	Read     bool // only
	Old, New Record
}

// tie is what this node knows of the record.
type tie struct {
	known *Record // as it was last seen
	busy  bool    // a swap is under way
	tried *Record // what it writes; nil if it only reads
	term  uint64  // in which it began
	next  Time    // when to try again
	stale Time    // when known is read again
}

// recheck is how often the record is read while nothing changes: its disk may have failed,
// or been erased or replaced.
const recheck = 50 * beat

// Disarmed reports whether this node is one of a pair with a record, and the record as it
// was last read would not let both of them go on alone.
func (c *Core) Disarmed() bool {
	k := c.tie.known
	return c.paired() && (k == nil || k.Generation != c.generation || !slices.Equal(k.May, slices.Sorted(slices.Values(c.conf.GetVoters()))))
}

// paired says whether exactly this node and another one vote, and share a record.
func (c *Core) paired() bool {
	v := c.conf.GetVoters()
	return c.state != nil && c.state.Policy.TieBreak && len(v) == 2 && slices.Contains(v, c.id) && len(c.conf.GetVotersOutgoing()) == 0
}

func (c *Core) swap(s *Swap) {
	c.tie.busy, c.tie.next, c.tie.tried, c.tie.term = true, c.now+5*beat, nil, c.term
	if !s.Read {
		c.tie.tried = &s.New
	}
	c.out.Record = s
}

// read looks at the record when it is not known.
func (c *Core) read() { c.swap(&Swap{Read: true}) }

// Recorded answers Swap: what the record is now. If the disk did not answer, ok is false,
// and the change may or may not have been made.
func (c *Core) Recorded(now Time, r Record, ok bool) {
	c.now = now
	if t := &c.tie; t.busy {
		t.busy, t.known, t.stale = false, nil, c.now+recheck
		if ok {
			t.known = &r
			if slices.Contains(r.May, c.id) {
				t.next = c.now
			}
			if c.lead != nil && c.lead.term == t.term && t.tried != nil && len(r.May) == 0 && r.Equal(*t.tried) {
				c.lead.closed = true
			}
		}
		c.breakTie()
	}
	c.changed = true
	c.turn()
}

// openTie is for the leader of a pair: as soon as both know all that is decided, and
// nothing can be decided by one of them, either may go on alone.
func (c *Core) openTie() {
	t := &c.tie
	if !c.paired() || t.busy || c.lead.closing || c.now < t.next {
		return
	}
	if t.known == nil {
		c.read()
		return
	}
	want := slices.Sorted(slices.Values(c.conf.GetVoters()))
	// A record of an earlier generation is on a disk that was erased or restored.
	if t.known.Generation > c.generation || !c.Disarmed() {
		return
	}
	// Nothing may be on its way into the log: it could be a third voter.
	last, err := c.log.LastIndex()
	must(err)
	if c.waiting != nil || last != c.applied || !c.bothHeard() {
		return
	}
	status := c.node.Status()
	for _, id := range want {
		if status.Progress[id].Match < last {
			return
		}
	}
	c.swap(&Swap{Old: *t.known, New: Record{t.known.Sequence + 1, c.generation, want, c.id}})
}

// bothHeard says whether the leader of a pair has just heard both.
func (c *Core) bothHeard() bool {
	return !slices.ContainsFunc(c.conf.GetVoters(), func(id uint64) bool {
		return c.now-c.lead.peer(c.nameOf(id)).heard > c.o.Lease/renewals+beat
	})
}

// reformable says whether the voters may change now: not while the record is being
// opened for those that there are.
func (c *Core) reformable() bool { return !c.tie.busy || c.tie.tried == nil || c.lead.closing }

// closeTie makes sure that nobody goes on alone while the voters change. It says
// whether that is so already.
func (c *Core) closeTie() bool {
	t, l := &c.tie, c.lead
	if !c.paired() {
		return true
	}
	l.closing = true
	switch {
	case l.closed:
		return true
	case t.busy || c.now < t.next || !c.bothHeard():
		// With the record closed neither can go on alone: not the moment to lose the other.
	case t.known == nil:
		c.read()
	case t.known.Generation <= c.generation:
		// Even a closed record is written anew: an earlier leader may be about to open it.
		c.swap(&Swap{Old: *t.known, New: Record{t.known.Sequence + 1, c.generation, nil, c.id}})
	}
	return false
}

// breakTie is for a node of a pair that has lost the other one.
func (c *Core) breakTie() {
	t := &c.tie
	if c.node == nil || !c.paired() || c.waiting != nil {
		return
	}
	k := t.known
	may := k != nil && slices.Contains(k.May, c.id)
	// It may have won already and not know it: the answer was lost, or came before a crash.
	if may && k.Generation > c.generation && len(k.May) == 1 {
		c.goAlone(k.Generation)
		return
	}
	lost := c.leader == 0 && c.now-c.lost >= patience*beat
	if t.busy || c.now < t.next || k != nil && !lost && c.now < t.stale {
		return
	}
	if lost && may && k.Generation == c.generation {
		c.swap(&Swap{Old: *k, New: Record{k.Sequence + 1, k.Generation + 1, []uint64{c.id}, c.id}})
		return
	}
	c.read()
}

// goAlone makes this node the only voter. It has all that was decided, since two had to
// agree until now. The other one joins again when it hears of the new generation.
func (c *Core) goAlone(generation uint64) {
	for _, id := range c.conf.GetVoters() {
		if id != c.id {
			c.notice(Notice{Kind: Suspect, Node: c.nameOf(id), Text: "is not heard"})
		}
	}
	c.notice(Notice{Kind: Alone, Text: "goes on alone: it has won the tie-break"})
	last, err := c.log.LastIndex()
	must(err)
	s := &Stored{ID: c.id, Generation: generation, Skip: last, Hard: c.hard(), Snapshot: c.snapshot()}
	s.Snapshot.Metadata.ConfState = &raftpb.ConfState{Voters: []uint64{c.id}}
	if last > c.applied {
		s.Entries, err = c.log.Entries(c.applied+1, last+1, 1<<62)
		must(err)
	}
	c.generation, c.skip, c.lead = s.Generation, s.Skip, nil
	c.write(&Write{Forget: true, Hard: s.Hard, Snapshot: s.Snapshot, Entries: s.Entries})
	c.tie = tie{next: c.now}
	c.open(s)
}

func (c *Core) hard() *raftpb.HardState {
	s := c.node.BasicStatus()
	return &raftpb.HardState{Term: new(s.GetTerm()), Vote: new(s.GetVote()), Commit: new(s.GetCommit())}
}
