package core

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"ringo/cluster/core/state"
)

// Compaction is a copy of the state, which the caller of a Core encodes. That takes too long for the goroutine that
// renews the leases. The answer is Compacted.
type Compaction struct {
	State *state.State

	meta      *raftpb.SnapshotMetadata
	logged    int // compaction.logged at the time of the copy
	stateSize int // likewise
}

// compaction keeps the log short, in entries and in bytes.
type compaction struct {
	latest  *raftpb.Snapshot // the log has all entries after it
	running *Compaction
	wanted  bool // a follower needs a newer snapshot than latest

	logged    int // bytes of the entries that were applied after latest
	stateSize int // an estimate, which each compaction corrects
}

// restart begins anew from a snapshot that this node has not made just now.
func (k *compaction) restart(s *raftpb.Snapshot) {
	*k = compaction{latest: s, stateSize: len(s.GetData())}
}

// isDue reports whether the log has to be compacted, or has enough entries to be worth it.
func (k *compaction) isDue(c *Core) bool {
	logSize, _ := c.smallestLog()
	entries := c.applied - k.latest.GetMetadata().GetIndex()
	worthIt := entries >= c.o.Keep && k.logged >= k.stateSize/16
	return k.wanted || worthIt || k.logged > roomForEntries(logSize)
}

// compact starts a compaction if one is due.
func (c *Core) compact() {
	k := &c.compaction
	if c.node == nil || c.state == nil || k.running != nil || !k.isDue(c) {
		return
	}
	k.running = &Compaction{State: c.state.Copy(), meta: c.snapshotMetadata(), logged: k.logged, stateSize: k.stateSize}
	k.wanted = false
	c.out.Compaction = k.running
}

// Compacted answers a Compaction with its encoded state.
func (c *Core) Compacted(now Time, x *Compaction, encoded []byte) {
	c.now = now
	k := &c.compaction
	if x != k.running || c.node == nil {
		return
	}
	k.running = nil
	if c.pendingWrite != nil && c.pendingWrite.Snapshot != nil { // the leader's is newer
		return
	}
	// Followers that lag get the entries since the last snapshot but one, and so need no snapshot.
	index := x.meta.GetIndex()
	drop := max(k.latest.GetMetadata().GetIndex(), index-min(index, c.o.Keep))
	if first, _ := c.log.FirstIndex(); drop >= first {
		must(c.log.Compact(drop))
	}
	k.latest = &raftpb.Snapshot{Data: encoded, Metadata: x.meta}
	k.logged -= x.logged
	k.stateSize += len(encoded) - x.stateSize
	c.write(&Write{Snapshot: k.latest})
	c.compact()
}

func (c *Core) snapshotMetadata() *raftpb.SnapshotMetadata {
	return &raftpb.SnapshotMetadata{ConfState: c.conf, Index: new(c.applied), Term: new(c.appliedTerm)}
}

// raftStorage is the log as Raft reads it: in memory, with a snapshot for followers that are far behind.
type raftStorage struct {
	*raft.MemoryStorage
	c *Core
}

// Snapshot implements raft.Storage. A follower refuses a snapshot from before it was a member.
func (l *raftStorage) Snapshot() (*raftpb.Snapshot, error) {
	k := &l.c.compaction
	if !l.c.applying && k.latest != nil && k.latest.GetMetadata().GetConfState() == l.c.conf {
		return k.latest, nil
	}
	k.wanted = k.running == nil
	return nil, raft.ErrSnapshotTemporarilyUnavailable
}

// snapshotTimeout is how long a follower may take to receive, store and decode a snapshot.
func snapshotTimeout(s *raftpb.Snapshot) Time {
	const bytesPerTick = 400 << 10
	return Time(10+len(s.GetData())/bytesPerTick) * tickInterval
}
