package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/testkit/deterministic"
	"ringo/testkit/tier"
)

func TestSeedsWithSuspensions(t *testing.T) {
	seeds := uint64(2000)
	if tier.Quick() {
		seeds = 32
	}
	for seed := range deterministic.Number(t, "RINGO_SEEDS", seeds) {
		o := cluster(seed)
		o.Suspend = true
		if _, err := try(seed, o); err != nil {
			t.Errorf("seed %d: %v", seed, err)
		}
	}
}

const suspension = 2 * time.Minute

// suspended runs a test on each kind of cluster, a second after HA was suspended. owner runs a VM.
func suspended(t *testing.T, test func(s *Sim, owner *node)) {
	for seed := range uint64(6) {
		s := New(seed, cluster(seed))
		require.True(t, s.run(healLimit, s.healthy))
		s.run(2*time.Second, nil)
		s.suspend(s.nodes[0], suspension)
		s.run(time.Second, nil)
		s.net.cut = map[[2]string]bool{}
		test(s, s.find(s.newest().VMs["vm0"].Owner))
		require.NoError(t, s.failed, "seed %d", seed)
	}
}

func (s *Sim) unplug(nodes ...*node) {
	for _, n := range nodes {
		for _, o := range s.nodes {
			s.net.cut[[2]string{n.name, o.name}], s.net.cut[[2]string{o.name, n.name}] = true, true
		}
	}
}

// undisturbed reports whether no VM pauses or moves for a time.
func (s *Sim) undisturbed(d time.Duration) bool {
	epoch := s.newest().LastEpoch
	return !s.run(d, func() bool { return !s.allRun() || s.newest().LastEpoch != epoch })
}

func TestSuspendedVMsOutlastASwitchRestart(t *testing.T) {
	suspended(t, func(s *Sim, owner *node) {
		s.unplug(s.nodes...)
		require.True(t, s.undisturbed(time.Minute))
		clear(s.net.cut)
		require.True(t, s.undisturbed(healLimit))
		s.suspend(s.leader(), 0)
		require.True(t, s.undisturbed(2*time.Second))
		s.unplug(owner)
		s.run(failoverLimit, nil)
		require.True(t, s.allRun())
		require.True(t, s.Pair || s.newest().VMs["vm0"].Owner != owner.name, "HA is in effect again")
	})
}

func TestSuspensionEndsDuringAPartition(t *testing.T) {
	for _, shortenedTo := range []time.Duration{-1, 0, time.Second} { // -1: it expires
		suspended(t, func(s *Sim, owner *node) {
			s.unplug(owner)
			require.True(t, s.undisturbed(healLimit))
			if shortenedTo >= 0 {
				s.suspend(s.leader(), shortenedTo)
			}
			require.True(t, s.undisturbed(suspension*9/10-healLimit))
			s.run(suspension/4, nil)
			require.False(t, s.newest().Suspension.Active())
			require.True(t, s.allRun())
			require.True(t, s.find(s.newest().VMs["vm0"].Owner).core.Leased())
		})
	}
}

func TestNodeRestartsDuringASuspension(t *testing.T) {
	suspended(t, func(s *Sim, owner *node) {
		owner.crash()
		require.False(t, s.run(healLimit, s.allRun), "nothing fails over")
		owner.start()
		require.True(t, s.run(healLimit, s.healthy))
		s.run(healLimit, nil)
		s.unplug(s.nodes...)
		require.True(t, s.undisturbed(healLimit), "the suspension covers its new start too")
	})
}
