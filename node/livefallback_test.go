package node_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/medium/mediumtest"
)

// An update during a trial replaces the running image in its slot. If the new image then fails, the earlier one runs again
// from memory. It must not make that slot the default, since each later boot would take the image that has failed.
func TestAnImageThatHasFailedLiveNeverBecomesTheDefault(t *testing.T) {
	failures := map[string]func(*liveRig){
		"it refuses a VM": func(r *liveRig) {
			enough := r.machine.Host.Memory
			r.machine.Host.Memory = 40 * mib
			<-r.beginArrival()
			r.machine.Host.Memory = enough
		},
		"it finds no pool": (*liveRig).withoutPool,
	}
	for name, fail := range failures {
		t.Run(name, func(t *testing.T) {
			onBusyRig(t, func(t *testing.T, r *liveRig) {
				require.NoError(t, r.Update(mediumtest.Image(2, 40<<10)))
				r.leave()
				r.machine.Host.Slot = r.warm.Left.Slot
				r.arrive()

				require.NoError(t, r.Update(mediumtest.Image(3, 40<<10)))
				r.leave()
				require.Equal(t, "b", r.warm.Left.Slot)
				fail(r)
				require.True(t, r.arrive().FellBack)

				r.Prove(func() bool { return true })
				usual, err := r.medium.Default()
				require.NoError(t, err)
				require.Equal(t, "a", usual, "slot b has the image that has failed")
			})
		})
	}
}
