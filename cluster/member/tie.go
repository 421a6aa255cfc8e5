package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/agent/shared"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/internal/oplock"
	"ringo/storage/block"
)

// tie is the disk with the record that breaks the tie of two nodes.
type tie struct {
	mu   oplock.Mutex
	unit string // which one is open
	disk block.Shared
	free func() error
	next time.Time // when to try again
	said string
}

// tieAgain is between two attempts to open the disk.
const tieAgain = 5 * time.Second

var (
	errNoTie = errors.New("the disk for the tie-break is not there")
	// ErrPair says that a tie-break is for two nodes.
	ErrPair = errors.New("a tie-break is for a cluster of two nodes")
)

// openTie has the disk that the cluster's policy names open.
func (s *session) openTie(unit string) {
	t := &s.tie
	t.mu.Lock()
	defer t.mu.Unlock()
	if unit == t.unit && (t.disk != nil || unit == "") || time.Now().Before(t.next) {
		return
	}
	t.drop()
	t.next = time.Now().Add(tieAgain)
	if unit == "" {
		return
	}
	d, free, err := s.m.c.Unit(unit)
	if err != nil {
		if text := err.Error(); text != t.said {
			t.said = text
			s.m.c.Node.Log.Warnf("cluster %s: no disk for the tie-break: %v", s.name(), err)
		}
		return
	}
	t.unit, t.disk, t.free, t.said = unit, d, free, ""
}

// drop closes the disk. The caller holds mu.
func (t *tie) drop() {
	if t.disk != nil {
		_ = t.free() // nothing that it has written is missing
		t.disk, t.unit = nil, ""
	}
}

func (t *tie) close() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.drop()
}

// swap changes the record.
func (s *session) swap(c *core.Swap) (_ core.Record, err error) {
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.tieErr = err
	}()
	s.tie.mu.Lock()
	d := s.tie.disk
	s.tie.mu.Unlock()
	if d == nil {
		return core.Record{}, errNoTie
	}
	s.mu.Lock()
	cluster := s.known.Cluster
	s.mu.Unlock()
	return (&shared.Tie{Disk: d, Cluster: cluster}).Swap(c)
}

// CheckTie says why this node could not use a unit for the tie-break. The unit must be empty,
// or have a record of this cluster.
func (m *Member) CheckTie(unit string) error {
	s := m.session()
	if s == nil {
		return ErrNone
	}
	s.tie.mu.Lock()
	open := s.tie.unit == unit && s.tie.disk != nil
	s.tie.mu.Unlock()
	if open {
		return nil
	}
	d, free, err := m.c.Unit(unit)
	if err != nil {
		return err
	}
	s.mu.Lock()
	cluster := s.known.Cluster
	s.mu.Unlock()
	_, err = (&shared.Tie{Disk: d, Cluster: cluster}).Swap(&core.Swap{Read: true})
	if err == nil {
		err = compares(d)
	}
	return errors.Join(err, free())
}

// compares makes sure that a disk changes a sector only if it holds what is expected: the
// tie-break stands on that.
func compares(d block.Shared) error {
	ctx, cancel := context.WithTimeout(context.Background(), fenceTime)
	defer cancel()
	old := make([]byte, max(d.Info().Sector, 1))
	if err := block.ReadAt(d, old, 0); err != nil {
		return err
	}
	other := make([]byte, len(old))
	for i := range other {
		other[i] = ^old[i]
	}
	err := d.CompareAndWrite(ctx, 0, other, old) // writes nothing that is not there, whatever the disk does
	if errors.Is(err, block.ErrDiffers) {
		return nil
	}
	return fmt.Errorf("the disk cannot be trusted with the tie-break, since it does not compare before it writes (COMPARE AND WRITE): %w", errors.Join(err, block.ErrUnsupported))
}

// BreakTies has two nodes go on alone by a record on a unit of a SAN that nobody else uses.
// Both must reach it: see CheckTie.
func (m *Member) BreakTies(ctx context.Context, unit string) error {
	var p state.Policy
	members := 0
	if err := m.View(func(v agent.View) {
		if v.State != nil {
			p, members = v.Policy, len(v.Members)
		}
	}); err != nil {
		return err
	}
	if members != 2 {
		return fmt.Errorf("%w, and this one has %d", ErrPair, members)
	}
	if p.TieBreak && p.Unit != unit {
		// Until both nodes had heard of the change, each could win on another LUN.
		return fmt.Errorf("%w: the quorum disk is %s, and it cannot be changed; to replace it, have the array present a LUN of zeros under the same number",
			state.ErrInUse, p.Unit)
	}
	p.TieBreak, p.Unit = true, unit
	return m.do(ctx, state.Change{Policy: &p})
}
