package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"ringo/cluster/core/state"
)

// raftState is this node's Raft instance.
type raftState struct {
	id, generation, skip uint64
	node                 *raft.RawNode
	log                  *raftStorage

	state       *state.State
	conf        *raftpb.ConfState
	applied     uint64
	appliedTerm uint64
	applying    bool
	compaction  compaction

	pendingReady *raft.Ready // waits for pendingWrite
	pendingWrite *Write      // not yet durable
	pendingSince Time        // when that write began

	term         uint64
	leader       uint64 // 0: none is known
	leaderLostAt Time   // when leader became 0
	nextTick     Time   // by the core's clock
	campaignAt   Time   // when to start an election, unless a leader is heard
	yielded      bool   // it leaves its present campaign to a node that has begun one at the same time

	snapshots map[uint64]Time // when the snapshot on its way to each follower counts as lost
}

// open starts Raft from the stored state.
func (c *Core) open(s *Stored) {
	c.id, c.generation, c.skip = s.ID, s.Generation, s.Skip
	c.log = &raftStorage{raft.NewMemoryStorage(), c}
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
	c.compaction, c.snapshots = compaction{}, map[uint64]Time{}
	c.node = c.newNode(applied)
	c.leader, c.leaderLostAt, c.nextTick = 0, c.now, c.now
	if s.Snapshot != nil {
		c.restore(s.Snapshot)
	}
	c.resetElectionTimer()
	if c.soleVoter() {
		c.campaignAt = c.now
	}
}

func (c *Core) newNode(applied uint64) *raft.RawNode {
	inFlight := uint64(roomInFlight(c.o.LogSize))
	node, err := raft.NewRawNode(&raft.Config{
		ID: c.id, Storage: c.log, Applied: applied, Logger: panicLogger{},
		ElectionTick: electionTicks, HeartbeatTick: 1,
		MaxSizePerMsg: inFlight, MaxInflightMsgs: 64, MaxInflightBytes: inFlight, MaxUncommittedEntriesSize: inFlight,
		CheckQuorum: true, PreVote: true, StepDownOnRemoval: true,
		// Only the leader may decide that a lease has expired, so proposals are never forwarded.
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

// soleVoter reports whether this node is the only voter.
func (r *raftState) soleVoter() bool {
	return r.conf != nil && len(r.conf.GetVoters()) == 1 && r.conf.GetVoters()[0] == r.id && len(r.conf.GetVotersOutgoing()) == 0
}

// resetElectionTimer picks a random election timeout, so that two nodes do not split the vote again
// and again.
func (c *Core) resetElectionTimer() {
	c.campaignAt = c.now + c.campaignDelay() + electionTicks*tickInterval + Time(c.o.Rand.Int64N(int64(electionTicks*tickInterval)))
}

// tickRaft drives Raft's clock; a leader that has lost quorum steps down in it (CheckQuorum).
// Elections are started here and not by the library, whose random numbers no seed repeats.
func (c *Core) tickRaft() {
	if c.node == nil || c.now < c.nextTick {
		return
	}
	c.nextTick = c.now + tickInterval - tickInterval/10
	if c.leader == c.id {
		c.node.Tick()
	} else {
		c.node.TickQuiesced()
		if c.now >= c.campaignAt {
			if c.leader != 0 {
				c.notice(Notice{Kind: Suspect, Node: c.Leader(), Text: "is the leader and does not answer"})
			}
			c.resetElectionTimer()
			c.yielded = false
			_ = c.node.Campaign() // fails on a learner
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.snapshots)) {
		if c.now > c.snapshots[id] { // lost, or the node is busy with it: sent again either way
			delete(c.snapshots, id)
			c.node.ReportSnapshot(id, raft.SnapshotFailure)
		}
	}
	c.compact()
}

// step passes a message to Raft.
func (c *Core) step(m *Message) {
	r := m.Raft
	c.names[r.GetFrom()] = m.From
	if r.GetTo() > c.id && c.node != nil {
		c.lease.askIfReplaced(c, m.From)
	}
	if r.GetTo() != c.id || c.node == nil {
		return
	}
	// A heartbeat commits only what this node has confirmed. The library would panic.
	if last, _ := c.log.LastIndex(); r.GetType() == raftpb.MsgHeartbeat && r.GetCommit() > last {
		c.rejoin("its log is outdated, and lacks entries that it has confirmed")
		return
	}
	switch r.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap, raftpb.MsgTimeoutNow:
		if r.GetTerm() >= c.term {
			c.resetElectionTimer()
		}
	case raftpb.MsgPreVote:
		c.yielded = c.yielded || c.yieldsTo(r)
	case raftpb.MsgPreVoteResp:
		if c.yielded && !r.GetReject() {
			return
		}
	case raftpb.MsgProp, raftpb.MsgReadIndex, raftpb.MsgReadIndexResp, raftpb.MsgTransferLeader, raftpb.MsgForgetLeader:
		return // the core does not use these between nodes
	}
	_ = c.node.Step(r) // a rejected message counts as lost
}

// yieldsTo reports whether this node gives its campaign up for the sender of a pre-vote. Two nodes whose pre-votes cross
// would both become candidates, and split the vote. So the lower ID goes on, if this node can vote for it.
func (c *Core) yieldsTo(preVote *raftpb.Message) bool {
	last, _ := c.log.LastIndex()
	lastTerm, _ := c.log.Term(last)
	upToDate := cmp.Or(cmp.Compare(preVote.GetLogTerm(), lastTerm), cmp.Compare(preVote.GetIndex(), last)) >= 0
	return preVote.GetFrom() < c.id && preVote.GetTerm() > c.term && upToDate
}

// processReady handles Raft's Ready batches until one has to wait for the disk.
func (c *Core) processReady() {
	for c.node != nil && c.pendingReady == nil && c.node.HasReady() {
		r := c.node.Ready()
		if !raft.IsEmptyHardState(r.HardState) {
			c.term = r.GetTerm()
		}
		c.updateLeader(r.SoftState)
		if !r.MustSync && raft.IsEmptySnap(r.Snapshot) {
			if !raft.IsEmptyHardState(r.HardState) {
				// Nothing waits for this write. But a node that restarts and finds no peer should
				// know the commit index: it may have to continue alone.
				c.write(&Write{Hard: r.HardState})
			}
			c.finishReady(&r)
			continue
		}
		w := &Write{Entries: r.Entries}
		if !raft.IsEmptyHardState(r.HardState) {
			w.Hard = r.HardState
		}
		if !raft.IsEmptySnap(r.Snapshot) {
			w.Snapshot, w.Replace = r.Snapshot, true
		}
		c.pendingReady, c.pendingWrite, c.pendingSince = &r, w, c.now
		c.write(w)
	}
}

func (c *Core) written(w *Write) {
	if w != c.pendingWrite {
		return
	}
	r := c.pendingReady
	c.pendingReady, c.pendingWrite = nil, nil
	if c.node != nil && r != nil {
		c.finishReady(r)
	}
}

// finishReady does the part of a Ready that had to wait until its write was durable.
func (c *Core) finishReady(r *raft.Ready) {
	if !raft.IsEmptySnap(r.Snapshot) {
		must(c.log.ApplySnapshot(r.Snapshot))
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
		c.apply(e)
		if c.node == nil {
			return // an entry of another version
		}
	}
	if c.lead != nil {
		c.lead.grantConfirmed(c, r.ReadStates)
	}
	c.node.Advance(*r)
	c.lease.use(c)
	c.compact()
}

func (c *Core) sendRaft(m *raftpb.Message) {
	switch m.GetType() {
	case raftpb.MsgSnap:
		c.snapshots[m.GetTo()] = c.now + snapshotTimeout(m.GetSnapshot())
	case raftpb.MsgVoteResp:
		if !m.GetReject() {
			c.resetElectionTimer()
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

// updateLeader records a change of the leader.
func (c *Core) updateLeader(s *raft.SoftState) {
	if s == nil {
		return
	}
	if s.Lead == 0 && c.leader != 0 {
		c.leaderLostAt = c.now
	}
	c.leader = s.Lead
	switch leads := s.RaftState == raft.StateLeader; {
	case !leads:
		if c.lead != nil {
			c.lead = nil
			c.resetElectionTimer()
		}
	case c.lead == nil || c.lead.term != c.term:
		c.lead = newLeaderState(c)
	}
}

// leaderReady reports whether this node leads and has applied all entries of earlier terms.
func (c *Core) leaderReady() bool { return c.lead != nil && c.appliedTerm == c.lead.term }

// apply applies a committed entry.
func (c *Core) apply(e *raftpb.Entry) {
	c.applying = true
	defer func() { c.applying = false }()
	if e.GetTerm() != c.appliedTerm && e.GetTerm() == c.term {
		c.requests.expire(c)
		c.lease.newLeader = true
	}
	c.applied, c.appliedTerm, c.changed = e.GetIndex(), e.GetTerm(), true
	c.compaction.logged += len(e.GetData())
	switch {
	case e.GetType() == raftpb.EntryConfChangeV2 || e.GetType() == raftpb.EntryConfChange:
		c.reconfigure(e)
		if c.lead != nil {
			c.lead.restartReadIndex(c)
		}
	case len(e.GetData()) > 0:
		c.applyChange(e)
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

func (c *Core) applyChange(e *raftpb.Entry) {
	change, err := state.DecodeChange(e.GetData())
	if err != nil {
		c.halt(err)
		return
	}
	c.state.AddToSum(e.GetData())
	if change.AffectsVMs() {
		c.vmVersion++
	}
	owners, size := c.ownersBefore(change), c.state.SizeOf(change)
	names, err := c.state.Apply(change, e.GetTerm())
	c.compaction.stateSize += c.state.SizeOf(change) - size
	c.noteFailovers(owners, names)
	c.suspension.follow(c)
	if h := change.Handover; err == nil && h != nil && h.From == h.To {
		c.vms.resumeAfterAbort(c, h)
	}
	for _, name := range names {
		c.vms.reconcile(c, name)
	}
	if c.lead != nil {
		c.lead.applied(c, change)
	}
	c.requests.complete(c, change.Request, err)
}

// halt takes this node out of Raft until an operator intervenes: it has read an entry or a snapshot
// that it does not understand. Its VMs stop when the lease expires.
func (c *Core) halt(err error) {
	c.node = nil
	c.lead = nil
	c.leader = 0
	c.pendingReady = nil
	c.pendingWrite = nil
	c.notice(Notice{Kind: Halted, Text: fmt.Sprintf("takes no part in the cluster any more: %v", err)})
}

// panicLogger is a raft.Logger that drops everything but violated invariants, on which it panics.
type panicLogger struct{}

func (panicLogger) Debug(...any)            {}
func (panicLogger) Debugf(string, ...any)   {}
func (panicLogger) Info(...any)             {}
func (panicLogger) Infof(string, ...any)    {}
func (panicLogger) Warning(...any)          {}
func (panicLogger) Warningf(string, ...any) {}
func (panicLogger) Error(...any)            {}
func (panicLogger) Errorf(string, ...any)   {}
func (panicLogger) Fatal(v ...any)          { panic(fmt.Sprint(v...)) }
func (panicLogger) Fatalf(f string, v ...any) {
	panic(fmt.Sprintf(f, v...))
}
func (panicLogger) Panic(v ...any)            { panic(fmt.Sprint(v...)) }
func (panicLogger) Panicf(f string, v ...any) { panic(fmt.Sprintf(f, v...)) }
