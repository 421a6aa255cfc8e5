package core

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// Record is the tie-break record on the quorum disk of a two-voter cluster. It names the nodes that
// may continue alone, and changes only by COMPARE AND WRITE.
type Record struct {
	Sequence   uint64   // rises with each change
	Generation uint64   // rises when a node wins the tie-break
	May        []uint64 // Raft IDs that may continue alone
	By         uint64   // Raft ID of the writer
}

// Equal says whether two records are the same.
func (r Record) Equal(o Record) bool {
	return r.Sequence == o.Sequence && r.Generation == o.Generation && r.By == o.By && slices.Equal(r.May, o.May)
}

// Swap is a compare-and-swap of the record. The answer is Recorded, with the resulting record.
type Swap struct {
	Read     bool // read only
	Old, New Record
}

// quorumDiskState is this node's view of the quorum disk.
type quorumDiskState struct {
	known     *Record // as last read
	busy      bool    // a swap is in flight
	writing   *Record // nil if the swap only reads
	term      uint64  // in which the swap began
	next      Time    // when to try again
	recheckAt Time    // when known is read again
}

// recheckInterval is how often an unchanged record is read: the quorum disk may have failed, or
// been erased or replaced.
const recheckInterval = 50 * tickInterval

// Disarmed reports whether this node is one of a pair with a record, and the record as it
// was last read would not let both of them go on alone.
func (c *Core) Disarmed() bool {
	k := c.quorumDisk.known
	return c.paired() && (k == nil || k.Generation != c.generation || !slices.Equal(k.May, slices.Sorted(slices.Values(c.conf.GetVoters()))))
}

// paired reports whether this node is one of exactly two voters that share a quorum disk.
func (c *Core) paired() bool {
	v := c.conf.GetVoters()
	return c.state != nil && c.state.Policy.TieBreak && len(v) == 2 && slices.Contains(v, c.id) && len(c.conf.GetVotersOutgoing()) == 0
}

func (t *quorumDiskState) swap(c *Core, s *Swap) {
	t.busy = true
	t.next = c.now + 5*tickInterval
	t.writing = nil
	t.term = c.term
	if !s.Read {
		t.writing = &s.New
	}
	c.out.Record = s
}

// read starts a read of the record.
func (t *quorumDiskState) read(c *Core) { t.swap(c, &Swap{Read: true}) }

// Recorded answers Swap with the current record. If the disk did not answer, ok is false, and the
// change may or may not have been made.
func (c *Core) Recorded(now Time, r Record, ok bool) {
	c.now = now
	if t := &c.quorumDisk; t.busy {
		t.busy, t.known, t.recheckAt = false, nil, c.now+recheckInterval
		if ok {
			t.known = &r
			if slices.Contains(r.May, c.id) {
				t.next = c.now
			}
			if c.lead != nil && c.lead.term == t.term && t.writing != nil && len(r.May) == 0 && r.Equal(*t.writing) {
				c.lead.disarmed = true
			}
		}
		c.quorumDisk.breakTie(c)
	}
	c.changed = true
	c.advance()
}

// arm runs on the leader of a pair. Once both voters have the whole log, and neither can
// commit alone, it writes a record that lets either win the tie-break.
func (t *quorumDiskState) arm(c *Core) {
	if !c.paired() || t.busy || c.lead.disarming || c.now < t.next {
		return
	}
	if t.known == nil {
		t.read(c)
		return
	}
	want := slices.Sorted(slices.Values(c.conf.GetVoters()))
	// A record of an earlier generation is on a disk that was erased or restored.
	if t.known.Generation > c.generation || !c.Disarmed() {
		return
	}
	// No entry may be pending: it could add a third voter.
	last, err := c.log.LastIndex()
	must(err)
	if c.pendingReady != nil || last != c.applied || !c.lead.bothHeard(c) {
		return
	}
	status := c.node.Status()
	for _, id := range want {
		if status.Progress[id].Match < last {
			return
		}
	}
	t.swap(c, &Swap{Old: *t.known, New: Record{t.known.Sequence + 1, c.generation, want, c.id}})
}

// bothHeard reports whether the leader of a pair has just heard both voters.
func (l *leaderState) bothHeard(c *Core) bool {
	return !slices.ContainsFunc(c.conf.GetVoters(), func(id uint64) bool {
		return c.now-l.peer(c.nameOf(id)).lastHeard > c.o.Lease/renewalsPerLease+tickInterval
	})
}

// mayChangeVoters is false while the quorum disk is being armed for the current voters.
func (t *quorumDiskState) mayChangeVoters(c *Core) bool {
	return !t.busy || t.writing == nil || c.lead.disarming
}

// disarm makes sure that no node wins the tie-break while the voters change. It reports
// whether that is done.
func (t *quorumDiskState) disarm(c *Core) bool {
	l := c.lead
	if !c.paired() {
		return true
	}
	l.disarming = true
	switch {
	case l.disarmed:
		return true
	case t.busy || c.now < t.next || !c.lead.bothHeard(c):
		// Once disarmed, neither node can continue alone, so wait while the other may be failing.
	case t.known == nil:
		t.read(c)
	case t.known.Generation <= c.generation:
		// Even a disarmed record is rewritten: an earlier leader may be about to arm it.
		t.swap(c, &Swap{Old: *t.known, New: Record{t.known.Sequence + 1, c.generation, nil, c.id}})
	}
	return false
}

// breakTie competes for the quorum disk when this node of a pair has lost quorum.
func (t *quorumDiskState) breakTie(c *Core) {
	if c.node == nil || !c.paired() || c.pendingReady != nil {
		return
	}
	k := t.known
	may := k != nil && slices.Contains(k.May, c.id)
	// It may have won already and not know it: the answer was lost, or came before a crash.
	if may && k.Generation > c.generation && len(k.May) == 1 {
		c.becomeSoleVoter(k.Generation)
		return
	}
	lost := c.leader == 0 && c.now-c.leaderLostAt >= electionTicks*tickInterval
	if t.busy || c.now < t.next || k != nil && !lost && c.now < t.recheckAt {
		return
	}
	if lost && may && k.Generation == c.generation {
		t.swap(c, &Swap{Old: *k, New: Record{k.Sequence + 1, k.Generation + 1, []uint64{c.id}, c.id}})
		return
	}
	t.read(c)
}

// becomeSoleVoter makes the winner of the tie-break the only voter. It has all committed entries,
// since each needed both votes. The other node rejoins when it sees the new generation.
func (c *Core) becomeSoleVoter(generation uint64) {
	for _, id := range c.conf.GetVoters() {
		if id != c.id {
			c.notice(Notice{Kind: Suspect, Node: c.nameOf(id), Text: "does not answer"})
		}
	}
	c.notice(Notice{Kind: WonTieBreak, Text: "goes on alone: it has won the quorum disk"})
	last, err := c.log.LastIndex()
	must(err)
	s := &Stored{ID: c.id, Generation: generation, Skip: last, Hard: c.hard()}
	s.Snapshot = &raftpb.Snapshot{Data: c.state.Encode(), Metadata: c.snapshotMetadata()}
	s.Snapshot.Metadata.ConfState = &raftpb.ConfState{Voters: []uint64{c.id}}
	if last > c.applied {
		s.Entries, err = c.log.Entries(c.applied+1, last+1, 1<<62)
		must(err)
	}
	c.generation, c.skip, c.lead = s.Generation, s.Skip, nil
	c.write(&Write{Forget: true, Hard: s.Hard, Snapshot: s.Snapshot, Entries: s.Entries})
	c.quorumDisk = quorumDiskState{next: c.now}
	c.open(s)
}

func (r *raftState) hard() *raftpb.HardState {
	s := r.node.BasicStatus()
	return &raftpb.HardState{Term: new(s.GetTerm()), Vote: new(s.GetVote()), Commit: new(s.GetCommit())}
}
