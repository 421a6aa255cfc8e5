package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// TestDelayedRelease: a node asks to release a VM that is off, and a user starts the VM before the
// leader has that request. When it arrives, the node is cut off and still has its lease.
func TestDelayedRelease(t *testing.T) {
	for seed := range uint64(10) {
		s := New(seed, Options{Nodes: 3, VMs: 1})
		require.True(t, s.run(healLimit, s.allRun))
		owner := s.find(s.newest().VMs["vm0"].Owner)
		other := s.nodes[(owner.index+1)%len(s.nodes)]
		setPower := func(on bool) {
			change := state.Change{SetPower: &state.SetPower{VM: "vm0", On: on, Version: s.newest().VMs["vm0"].Version}}
			other.post(other.boot, func(now core.Time) { _, _ = other.core.Propose(now, change) })
			require.True(t, s.run(healLimit, func() bool { return s.newest().VMs["vm0"].On == on }))
		}
		var release *core.Message
		s.net.hold = func(m *core.Message) bool {
			change, err := state.DecodeChange(m.Ask)
			if err != nil || change.Handover == nil || change.Handover.To != "" {
				return false
			}
			release = m
			return true
		}
		// After a restart the node owns the VM in an epoch in which it has not run.
		owner.crash()
		owner.start()
		setPower(false)
		require.True(t, s.run(healLimit, func() bool { return owner.core.Leased() && release != nil }))
		setPower(true)
		require.True(t, s.run(healLimit, s.allRun), "seed %d", seed)

		s.net.hold, s.net.cut = nil, map[[2]string]bool{}
		s.isolate(owner)
		leader := s.leader()
		leader.post(leader.boot, func(now core.Time) { leader.core.Receive(now, release) })
		s.run(failoverLimit, nil)
		require.NoError(t, s.failed, "seed %d", seed)
	}
}
