package node_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/panics"
	"ringo/storage/medium/mediumtest"
)

// The update overwrites only the slot of the image that panics. The image that gets the VMs back is still in its own.
func TestTheLastImageKeepsItsSlotAfterAPanicOfTheNewOne(t *testing.T) {
	onBusyRig(t, func(t *testing.T, r *liveRig) {
		require.NoError(t, r.Update(mediumtest.Image(2, 40<<10)))
		r.leave()
		r.machine.Host.Slot = r.warm.Left.Slot
		r.arrive()
		require.NoError(t, r.Update(mediumtest.Image(3, 40<<10)))

		r.machine.Host.Slot = "a"
		require.True(t, r.survive(panics.Node).FellBack)
		r.Prove(func() bool { return true })
		require.NotEmpty(t, r.RunningImage().Digest)
		require.True(t, r.Pools.AllowsPartialExtents())
	})
}
