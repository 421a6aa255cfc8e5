package core

import (
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"ringo/cluster/core/state"
)

// voting is this node's part in the consensus.
type voting struct {
	id, generation, skip uint64
	node                 *raft.RawNode
	log                  *log

	state       *state.State
	conf        *raftpb.ConfState
	applied     uint64
	appliedTerm uint64
	compacted   uint64
	applying    bool

	waiting *raft.Ready // until the disk has written
	wants   *Write      // what it waits for
	began   Time        // when it began to wait

	term      uint64
	leader    uint64 // 0: none is known
	lost      Time   // since when there is none
	beats     Time   // the next one
	campaign  Time   // when to ask for votes, unless a leader is heard
	snapshots map[uint64]Time
}

// open begins to vote with what the disk had.
func (c *Core) open(s *Stored) {
	c.id, c.generation, c.skip = s.ID, s.Generation, s.Skip
	c.log = &log{raft.NewMemoryStorage(), c}
	var applied uint64
	if s.Snapshot != nil {
		must(c.log.ApplySnapshot(s.Snapshot))
		applied = s.Snapshot.GetMetadata().GetIndex()
	}
	must(c.log.Append(s.Entries))
	if h := s.Hard; h != nil {
		must(c.log.SetHardState(&raftpb.HardState{Term: h.Term, Vote: h.Vote, Commit: new(max(h.GetCommit(), applied))}))
		c.term = h.GetTerm()
	}
	c.compacted, c.snapshots = applied, map[uint64]Time{}
	c.node = c.newNode(applied)
	c.leader, c.lost, c.beats = 0, c.now, c.now
	if s.Snapshot != nil {
		c.restore(s.Snapshot)
	}
	c.patient()
	if c.alone() {
		c.campaign = c.now
	}
}

func (c *Core) newNode(applied uint64) *raft.RawNode {
	node, err := raft.NewRawNode(&raft.Config{
		ID: c.id, Storage: c.log, Applied: applied, Logger: quiet{},
		ElectionTick: patience, HeartbeatTick: 1,
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 64,
		CheckQuorum: true, PreVote: true, StepDownOnRemoval: true,
		// Only the leader may say that a lease has run out, so it makes its proposals itself.
		DisableProposalForwarding: true,
	})
	must(err)
	return node
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// alone says whether no other node votes.
func (c *Core) alone() bool {
	return c.conf != nil && len(c.conf.GetVoters()) == 1 && c.conf.GetVoters()[0] == c.id && len(c.conf.GetVotersOutgoing()) == 0
}

// patient begins a new wait for the leader. Its length is random, so that two nodes do
// not ask for votes at once again and again.
func (c *Core) patient() {
	c.campaign = c.now + patience*beat + Time(c.o.Rand.Int64N(int64(patience*beat)))
}

// beat is the clock of the consensus. Elections are begun here, and not by the library,
// which takes random numbers that no seed repeats.
func (c *Core) beat() {
	if c.node == nil || c.now < c.beats {
		return
	}
	c.beats = c.now + beat - beat/10
	if c.leader == c.id {
		c.node.Tick()
	} else {
		c.node.TickQuiesced()
		if c.now >= c.campaign {
			if c.leader != 0 {
				c.notice(Notice{Kind: Suspect, Node: c.Leader(), Text: "leads and is not heard"})
			}
			c.patient()
			_ = c.node.Campaign() // it fails if this node may not vote
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.snapshots)) {
		if c.now-c.snapshots[id] > 10*beat { // lost, or the node is busy with it: sent again either way
			delete(c.snapshots, id)
			c.node.ReportSnapshot(id, raft.SnapshotFailure)
		}
	}
}

// step takes a message of the consensus.
func (c *Core) step(m *Message) {
	r := m.Raft
	c.names[r.GetFrom()] = m.From
	if r.GetTo() != c.id {
		return
	}
	switch r.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap:
		if r.GetTerm() >= c.term {
			c.patient()
		}
	case raftpb.MsgProp, raftpb.MsgReadIndex, raftpb.MsgReadIndexResp, raftpb.MsgTimeoutNow, raftpb.MsgTransferLeader, raftpb.MsgForgetLeader:
		return // the core has ways of its own
	}
	_ = c.node.Step(r) // what it does not take is lost like any message
}

// pump does what the consensus has ready, until it has to wait for the disk.
func (c *Core) pump() {
	for c.node != nil && c.waiting == nil && c.node.HasReady() {
		r := c.node.Ready()
		if !raft.IsEmptyHardState(r.HardState) {
			c.term = r.GetTerm()
		}
		c.elected(r.SoftState)
		if !r.MustSync && raft.IsEmptySnap(r.Snapshot) {
			if !raft.IsEmptyHardState(r.HardState) {
				// Nobody waits for it. But a node that starts anew and finds nobody should
				// know what was decided: it may have to go on alone.
				c.write(&Write{Hard: r.HardState})
			}
			c.finish(&r)
			continue
		}
		w := &Write{Entries: r.Entries}
		if !raft.IsEmptyHardState(r.HardState) {
			w.Hard = r.HardState
		}
		if !raft.IsEmptySnap(r.Snapshot) {
			w.Snapshot, w.Replace = r.Snapshot, true
		}
		c.waiting, c.wants, c.began = &r, w, c.now
		c.write(w)
	}
}

func (c *Core) written(w *Write) {
	if w != c.wants {
		return
	}
	r := c.waiting
	c.waiting, c.wants = nil, nil
	if c.node != nil && r != nil {
		c.finish(r)
	}
}

// finish does what had to wait until the disk was safe.
func (c *Core) finish(r *raft.Ready) {
	if !raft.IsEmptySnap(r.Snapshot) {
		must(c.log.ApplySnapshot(r.Snapshot))
		c.compacted = r.Snapshot.GetMetadata().GetIndex()
		c.restore(r.Snapshot)
		if c.node == nil {
			return // a snapshot of another version
		}
	}
	must(c.log.Append(r.Entries))
	for _, m := range r.Messages {
		c.sendRaft(m)
	}
	for _, e := range r.CommittedEntries {
		if c.node == nil {
			return // an entry of another version
		}
		c.apply(e)
	}
	if c.lead != nil {
		c.lead.confirmed(c, r.ReadStates)
	}
	c.node.Advance(*r)
	c.useLease()
	c.compact()
}

func (c *Core) sendRaft(m *raftpb.Message) {
	switch m.GetType() {
	case raftpb.MsgSnap:
		c.snapshots[m.GetTo()] = c.now
	case raftpb.MsgVoteResp:
		if !m.GetReject() {
			c.patient()
		}
	}
	c.send(&Message{To: c.nameOf(m.GetTo()), Raft: m})
}

// nameOf finds the member with an ID; "" if there is none.
func (c *Core) nameOf(id uint64) string {
	if id == 0 {
		return ""
	}
	if name := c.names[id]; name != "" {
		return name
	}
	if c.state != nil {
		if m := c.state.Member(id); m != nil {
			c.names[id] = m.Name
			return m.Name
		}
	}
	return ""
}

// elected notes who leads.
func (c *Core) elected(s *raft.SoftState) {
	if s == nil {
		return
	}
	if s.Lead == 0 && c.leader != 0 {
		c.lost = c.now
	}
	c.leader = s.Lead
	switch leads := s.RaftState == raft.StateLeader; {
	case !leads:
		if c.lead != nil {
			c.lead = nil
			c.patient()
		}
	case c.lead == nil || c.lead.term != c.term:
		c.lead = newLead(c)
	}
}

// settled says whether this node leads and knows all that was decided before.
func (c *Core) settled() bool { return c.lead != nil && c.appliedTerm == c.lead.term }

// apply carries out an entry that is decided.
func (c *Core) apply(e *raftpb.Entry) {
	c.applying = true
	defer func() { c.applying = false }()
	c.applied, c.appliedTerm, c.changed = e.GetIndex(), e.GetTerm(), true
	switch {
	case e.GetType() == raftpb.EntryConfChangeV2 || e.GetType() == raftpb.EntryConfChange:
		c.reconfigure(e)
		if c.lead != nil {
			c.lead.askAgain(c)
		}
	case len(e.GetData()) > 0:
		c.carryOut(e)
	}
}

func (c *Core) reconfigure(e *raftpb.Entry) {
	if e.GetIndex() <= c.skip {
		return
	}
	if e.GetType() == raftpb.EntryConfChange {
		v1 := &raftpb.ConfChange{}
		must(proto.Unmarshal(e.GetData(), v1))
		c.conf = c.node.ApplyConfChange(v1)
		return
	}
	v2 := &raftpb.ConfChangeV2{}
	must(proto.Unmarshal(e.GetData(), v2))
	c.conf = c.node.ApplyConfChange(v2)
}

func (c *Core) carryOut(e *raftpb.Entry) {
	change, err := state.DecodeChange(e.GetData())
	if err != nil {
		c.halt(err)
		return
	}
	c.state.Note(e.GetData())
	names, err := c.state.Apply(change, e.GetTerm())
	if h := change.Hand; err == nil && h != nil && h.From == h.To {
		c.kept(h)
	}
	for _, name := range names {
		c.revise(name)
	}
	if c.lead != nil {
		c.lead.applied(c, change)
	}
	c.answered(change.Request, err)
}

// compact keeps the log short.
func (c *Core) compact() {
	if c.node == nil || c.state == nil || c.applied < c.compacted+2*c.o.Keep {
		return
	}
	c.write(&Write{Snapshot: c.snapshot()})
	c.compacted = c.applied - c.o.Keep
	must(c.log.Compact(c.compacted))
}

// halt ends this node's part in the cluster until a person looks: it has read something
// that it does not understand. Its VMs stop with their lease.
func (c *Core) halt(err error) {
	c.node, c.lead, c.leader, c.waiting, c.wants = nil, nil, 0, nil, nil
	c.notice(Notice{Kind: Halted, Text: fmt.Sprintf("takes no part in the cluster any more: %v", err)})
}

// quiet is a raft.Logger that only tells of broken promises.
type quiet struct{}

func (quiet) Debug(...any)            {}
func (quiet) Debugf(string, ...any)   {}
func (quiet) Info(...any)             {}
func (quiet) Infof(string, ...any)    {}
func (quiet) Warning(...any)          {}
func (quiet) Warningf(string, ...any) {}
func (quiet) Error(...any)            {}
func (quiet) Errorf(string, ...any)   {}
func (quiet) Fatal(v ...any)          { panic(fmt.Sprint(v...)) }
func (quiet) Fatalf(f string, v ...any) {
	panic(fmt.Sprintf(f, v...))
}
func (quiet) Panic(v ...any)            { panic(fmt.Sprint(v...)) }
func (quiet) Panicf(f string, v ...any) { panic(fmt.Sprintf(f, v...)) }
