package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// overcommitted has dynamic VMs that reserve a quarter of their size, on three nodes with RAM for two.
func overcommitted(vms, swap int) Options {
	return Options{Nodes: 3, VMs: vms, Memory: 2, Swap: swap, Lease: 3 * time.Second, Margin: 100 * time.Millisecond, Drift: 0.001, Keep: 1000,
		Prepare: func(s *state.State) {
			for _, v := range s.VMs {
				v.MemoryMin = v.Memory / 4
			}
		}}
}

// TestCapacityPredictsFailover: all VMs run after the loss of a node exactly if the check has said so.
func TestCapacityPredictsFailover(t *testing.T) {
	for _, c := range []struct {
		vms, swap int
		enough    bool
	}{{4, 0, true}, {5, 0, false}, {10, 4, true}, {11, 4, false}, {16, 16, true}, {17, 16, false}} {
		s := New(1, overcommitted(c.vms, c.swap))
		require.True(t, s.run(20*time.Second, s.allRun), "%+v", c)
		short := core.CapacityOf(s.newest(), func(string) bool { return true }, nil).Shortfalls()
		require.Equal(t, c.enough, len(short) == 0, "%+v: %v", c, short)
		lost := "node1"
		if !c.enough {
			lost = short[0].Lost
		}
		s.find(lost).crash()
		require.Equal(t, c.enough, s.run(failoverLimit, s.allRun), "%+v", c)
		require.NoError(t, s.failed)
	}
}

func TestDynamicVMsUnderFaults(t *testing.T) {
	for seed := range uint64(20) {
		_, err := Run(seed, overcommitted(10, 4))
		require.NoError(t, err, "seed %d", seed)
	}
}
