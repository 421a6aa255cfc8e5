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

		owner := s.startAbsence(t, "vm0")

		failedOver := func() bool { return s.newest().VMs["vm0"].Owner != owner.name }
		require.False(t, s.run(core.MaxAbsence*9/10, failedOver), "seed %d", seed)
		require.True(t, s.run(core.MaxAbsence/10+failoverLimit, failedOver), "seed %d", seed)
		require.NoError(t, s.failed, "seed %d", seed)
	}
}

// Only the leader that has granted an absence knows of it.
func TestAnotherLeaderWaitsOneLease(t *testing.T) {
	for seed := range uint64(6) {
		o := cluster(0)
		o.Nodes = 5 // three remain without the owner and the leader
		s := New(seed, o)
		require.True(t, s.run(healLimit, s.healthy))
		s.run(2*time.Second, nil)

		owner := s.startAbsence(t, "vm0")
		s.leader().crash()

		failedOver := func() bool { return s.newest().VMs["vm0"].Owner != owner.name }
		require.False(t, s.run(o.Lease*9/10, failedOver), "seed %d", seed)
		require.True(t, s.run(failoverLimit, failedOver), "seed %d", seed)
		require.NoError(t, s.failed, "seed %d", seed)
	}
}

// startAbsence has the VM's owner go away with the leader's consent, and returns it.
func (s *Sim) startAbsence(t *testing.T, vm string) *node {
	t.Helper()
	owner := s.find(s.newest().VMs[vm].Owner)
	owner.post(owner.boot, func(now core.Time) { owner.core.SetAbsence(now, true) })
	require.True(t, s.run(healLimit, owner.core.MayBeAbsent))
	owner.crash()
	return owner
}
