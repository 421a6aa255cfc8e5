package sim

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core"
)

// The survivor of a pair loses its term with the other's vote, and wins the next by the quorum disk.
func TestAbsenceDelaysAFailover(t *testing.T) {
	for seed := range uint64(6) {
		s := New(seed, cluster(seed))
		require.True(t, s.run(healLimit, s.healthy))
		s.run(2*time.Second, nil)

		owner := s.find(s.newest().VMs["vm0"].Owner)
		owner.post(owner.boot, func(now core.Time) { owner.core.SetAbsence(now, true) })
		require.True(t, s.run(healLimit, owner.core.MayBeAbsent), "seed %d", seed)
		owner.crash()

		failedOver := func() bool { return s.newest().VMs["vm0"].Owner != owner.name }
		require.False(t, s.run(core.MaxAbsence*9/10, failedOver), "seed %d", seed)
		require.True(t, s.run(core.MaxAbsence/10+failoverLimit, failedOver), "seed %d", seed)
		require.NoError(t, s.failed, "seed %d", seed)
	}
}
