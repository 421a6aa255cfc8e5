package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
)

// withRules binds vm0 to the last two of four nodes, and keeps vm1 and vm2 together.
func withRules() Options {
	o := cluster(0)
	o.Nodes, o.VMs = 4, 4
	o.Prepare = func(s *state.State) {
		s.VMs["vm0"].Nodes = s.Names()[2:]
		s.VMs["vm1"].Affinity, s.VMs["vm2"].Affinity = "shop", "shop"
	}
	return o
}

// TestBoundVMStaysOnItsNodes through faults, and migrations to any node.
func TestBoundVMStaysOnItsNodes(t *testing.T) {
	for seed := range uint64(40) {
		_, err := Run(seed, withRules())
		require.NoError(t, err, "seed %d", seed)
	}
}

func TestGroupFailsOverTogether(t *testing.T) {
	for seed := range uint64(5) {
		s := New(seed, withRules())
		require.True(t, s.run(10*time.Second, s.allRun))
		s.run(2*time.Second, nil)
		first := s.newest().VMs["vm1"].Owner
		require.Equal(t, first, s.newest().VMs["vm2"].Owner)
		s.find(first).crash()
		require.True(t, s.run(failoverLimit, s.allRun))
		require.Equal(t, s.newest().VMs["vm1"].Owner, s.newest().VMs["vm2"].Owner)
		require.NoError(t, s.failed)
	}
}
