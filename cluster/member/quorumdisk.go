package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/api/errcode"
	"ringo/cluster/agent"
	"ringo/cluster/agent/shared"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/internal/oplock"
	"ringo/storage/block"
)

// quorumDiskHandle is the open quorum disk of a two-node cluster.
type quorumDiskHandle struct {
	mu     oplock.Mutex // protects all fields; held while the LUN is opened
	lun    string       // the name of the open LUN
	disk   block.Shared
	free   func() error
	next   time.Time // when to try again
	logged string
}

// quorumDiskRetry is the time between two attempts to open the quorum disk.
const quorumDiskRetry = 5 * time.Second

var (
	errNoQuorumDisk = errors.New("the quorum disk is not there")
	// ErrNotTwoNodes says that a quorum disk is for a cluster of two nodes.
	ErrNotTwoNodes = errcode.Conflict.New("a quorum disk is for a cluster of two nodes", "")
)

// openQuorumDisk opens the LUN that the cluster's policy names, unless it is open.
func (s *session) openQuorumDisk(lun string) {
	t := &s.quorumDisk
	t.mu.Lock()
	defer t.mu.Unlock()
	if lun == t.lun && (t.disk != nil || lun == "") || time.Now().Before(t.next) {
		return
	}
	t.closeLocked()
	t.next = time.Now().Add(quorumDiskRetry)
	if lun == "" {
		return
	}
	d, free, err := s.m.c.OpenLUN(lun)
	if err != nil {
		if text := err.Error(); text != t.logged {
			t.logged = text
			s.m.c.Node.Log.Warnf("cluster %s: no quorum disk: %v", s.name(), err)
		}
		return
	}
	t.lun = lun
	t.disk = d
	t.free = free
	t.logged = ""
}

// closeLocked closes the disk. The caller holds mu.
func (t *quorumDiskHandle) closeLocked() {
	if t.disk != nil {
		_ = t.free() // no write is pending
		t.disk, t.lun = nil, ""
	}
}

func (t *quorumDiskHandle) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.closeLocked()
}

// swapRecord swaps the tie-break record on the quorum disk.
func (s *session) swapRecord(c *core.Swap) (_ core.Record, err error) {
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.quorumDiskErr = err
	}()
	s.quorumDisk.mu.Lock()
	d := s.quorumDisk.disk
	s.quorumDisk.mu.Unlock()
	if d == nil {
		return core.Record{}, errNoQuorumDisk
	}
	s.mu.Lock()
	cluster := s.bootstrap.Cluster
	s.mu.Unlock()
	return (&shared.QuorumDisk{Disk: d, Cluster: cluster}).Swap(c)
}

// CheckQuorumDisk checks that this node can use a LUN as quorum disk. The LUN must be empty, or have a
// record of this cluster.
func (m *Member) CheckQuorumDisk(lun string) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	s.quorumDisk.mu.Lock()
	open := s.quorumDisk.lun == lun && s.quorumDisk.disk != nil
	s.quorumDisk.mu.Unlock()
	if open {
		return nil
	}
	d, free, err := m.c.OpenLUN(lun)
	if err != nil {
		return err
	}
	s.mu.Lock()
	cluster := s.bootstrap.Cluster
	s.mu.Unlock()
	_, err = (&shared.QuorumDisk{Disk: d, Cluster: cluster}).Swap(&core.Swap{Read: true})
	if err == nil {
		err = checkCompareAndWrite(d)
	}
	return errors.Join(err, free())
}

// checkCompareAndWrite verifies that COMPARE AND WRITE fails on a mismatch. The tie-break depends
// on that.
func checkCompareAndWrite(d block.Shared) error {
	ctx, cancel := context.WithTimeout(context.Background(), fenceTimeout)
	defer cancel()
	old := make([]byte, max(d.Info().Sector, 1))
	if err := block.ReadAt(d, old, 0); err != nil {
		return err
	}
	other := make([]byte, len(old))
	for i := range other {
		other[i] = ^old[i]
	}
	err := d.CompareAndWrite(ctx, 0, other, old) // harmless even if the disk writes: old is its content
	if errors.Is(err, block.ErrMiscompare) {
		return nil
	}
	return fmt.Errorf("the LUN cannot be a quorum disk, since it does not compare before it writes (COMPARE AND WRITE): %w", errors.Join(err, block.ErrUnsupported))
}

// SetQuorumDisk makes a dedicated LUN the quorum disk of a two-node cluster. Both nodes must reach it,
// so check it on each first.
func (m *Member) SetQuorumDisk(ctx context.Context, lun string) error {
	p, err := m.policy()
	if agent.IgnoreNoState(err) != nil {
		return err
	}
	members, _ := Read(m, func(v agent.View) int { return len(v.Members) })
	if members != 2 {
		return fmt.Errorf("%w, and this one has %d", ErrNotTwoNodes, members)
	}
	if p.TieBreak && p.QuorumDisk != lun {
		// Until both nodes had heard of the change, each could win on another LUN.
		return fmt.Errorf("%w: the quorum disk is %s, and it cannot be changed; to replace it, have the array present a LUN of zeros under the same number",
			state.ErrInUse, p.QuorumDisk)
	}
	p.TieBreak, p.QuorumDisk = true, lun
	return m.propose(ctx, state.Change{Policy: &p})
}
