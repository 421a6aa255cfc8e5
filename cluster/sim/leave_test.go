package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/testkit/tier"
)

// TestLeave: a node that erases its log as soon as it is told that it is gone, leader
// or not, leaves a cluster that runs its VM.
func TestLeave(t *testing.T) {
	for _, o := range []Options{{Nodes: 2, Pair: true, VMs: 1}, {Nodes: 2, VMs: 1}, {Nodes: 3, VMs: 1}} {
		t.Run(fmt.Sprintf("%d nodes, quorum disk %v", o.Nodes, o.Pair), func(t *testing.T) {
			for seed := range tier.Pick[uint64](100, 2500, 20_000) {
				s := New(seed, o)
				require.True(t, s.run(20*time.Second, s.allRun))
				s.run(s.between(3*time.Second, 4*time.Second), nil)
				leaves := s.nodes[0]
				if s.newest().VMs["vm0"].Owner == leaves.name {
					leaves = s.nodes[1]
				}
				leaves.post(leaves.boot, func(now core.Time) {
					_, _ = leaves.core.Propose(now, state.Change{RemoveMember: &state.RemoveMember{Name: leaves.name}})
				})
				require.True(t, s.run(10*time.Second, func() bool { return leaves.core.State() == nil }), "seed %d: it is never told", seed)
				leaves.crash()
				s.run(10*time.Second, nil)
				require.NoError(t, s.failed, "seed %d", seed)
				require.Empty(t, s.notRunning(), "seed %d", seed)
			}
		})
	}
}

// TestOnlyVoterLeaves while the other member is away: it stays until that one is back.
func TestOnlyVoterLeaves(t *testing.T) {
	s := New(1, Options{Nodes: 2, VMs: 0})
	s.run(5*time.Second, nil)
	leaves, stays := s.nodes[0], s.nodes[1]
	stays.crash()
	s.run(6*time.Second, nil)
	leaves.post(leaves.boot, func(now core.Time) {
		_, _ = leaves.core.Propose(now, state.Change{RemoveMember: &state.RemoveMember{Name: leaves.name}})
	})
	s.run(5*time.Second, nil)
	require.Len(t, s.newest().Members, 2, "it has not left yet")
	stays.start()
	require.True(t, s.run(20*time.Second, func() bool { return s.leader() == stays }))
	require.NoError(t, s.failed)
}

// TestOldLogReturns: a node has started once without its log, and so has a new ID. Then it starts with
// the old log again, whose ID the leader no longer addresses.
func TestOldLogReturns(t *testing.T) {
	s := New(1, Options{Nodes: 3, VMs: 1})
	s.run(5*time.Second, nil)
	n := s.nodes[2]
	joinsAs := func(id uint64) bool {
		return s.run(healLimit, func() bool { return n.core.ID() == id && s.healthy() })
	}
	n.crash()
	old := n.stored
	n.stored = core.Stored{}
	n.start()
	require.True(t, joinsAs(4))
	n.crash()
	n.stored = old
	n.start()
	require.True(t, joinsAs(5), "it stays outside with ID %d", n.core.ID())
	require.NoError(t, s.failed)
}

// TestOutdatedLogReturns: a node starts from the disk of its mirror that has missed entries which it has confirmed.
func TestOutdatedLogReturns(t *testing.T) {
	for seed := range uint64(20) {
		s := New(seed, Options{Nodes: 3, VMs: 1})
		require.True(t, s.run(20*time.Second, s.allRun))
		leader := s.leader()
		n := s.nodes[(leader.index+1)%3]
		outdated := n.stored
		leader.allocatable++
		s.run(3*time.Second, nil)
		n.crash()
		n.stored = outdated
		n.start()
		require.True(t, s.run(healLimit, func() bool { return n.core.ID() > outdated.ID && s.healthy() }), "seed %d", seed)
		require.NoError(t, s.failed, "seed %d", seed)
	}
}
