package core

import (
	"go.etcd.io/raft/v3/raftpb"

	"ringo/cluster/core/state"
)

// Stored is the persistent state of a node.
type Stored struct {
	ID         uint64
	Generation uint64
	// Skip is a log index: configuration changes up to it are ignored.
	Skip     uint64
	Hard     *raftpb.HardState
	Snapshot *raftpb.Snapshot
	Entries  []*raftpb.Entry // those after the snapshot
}

// Write is an atomic change of Stored.
type Write struct {
	ID, Generation, Skip uint64
	Forget               bool // discard all earlier content
	Replace              bool // the snapshot also replaces all entries
	Hard                 *raftpb.HardState
	Snapshot             *raftpb.Snapshot
	Entries              []*raftpb.Entry // they replace those from the first one's index on
}

// Write returns a write that replaces any content by s.
func (s *Stored) Write() *Write {
	return &Write{ID: s.ID, Generation: s.Generation, Skip: s.Skip, Forget: true, Hard: s.Hard, Snapshot: s.Snapshot, Entries: s.Entries}
}

// Apply applies a write to s.
func (s *Stored) Apply(w *Write) {
	if w.Forget {
		*s = Stored{}
	}
	s.ID, s.Generation, s.Skip = w.ID, w.Generation, w.Skip
	if w.Hard != nil {
		s.Hard = w.Hard
	}
	if w.Snapshot != nil {
		s.Snapshot = w.Snapshot
		if w.Replace {
			s.Entries = nil
		}
		for len(s.Entries) > 0 && s.Entries[0].GetIndex() <= w.Snapshot.GetMetadata().GetIndex() {
			s.Entries = s.Entries[1:]
		}
	}
	if len(w.Entries) > 0 {
		keep := len(s.Entries)
		for keep > 0 && s.Entries[keep-1].GetIndex() >= w.Entries[0].GetIndex() {
			keep--
		}
		if keep < len(s.Entries) { // a copy of s may still have the replaced entries
			s.Entries = s.Entries[:keep:keep]
		}
		s.Entries = append(s.Entries, w.Entries...)
	}
}

func (c *Core) write(w *Write) {
	w.ID, w.Generation, w.Skip = c.id, c.generation, c.skip
	c.out.Writes = append(c.out.Writes, w)
}

// restore replaces the state by a snapshot.
func (c *Core) restore(s *raftpb.Snapshot) {
	meta := s.GetMetadata()
	if meta.GetIndex() == 0 {
		return
	}
	read, err := state.Decode(s.GetData())
	if err != nil {
		c.halt(err)
		return
	}
	c.state = read
	c.vmVersion++
	c.compaction.restart(s)
	c.conf = meta.GetConfState()
	c.applied = meta.GetIndex()
	c.appliedTerm = meta.GetTerm()
	c.vms.reconcileAll(c)
	c.suspension.follow(c) // after the VMs that have other owners are halted
}
