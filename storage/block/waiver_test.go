package block

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// The VM may start on another node, so this node's next Fence belongs to a later failover.
func TestWaiverCoversNoLaterFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r AbortRecord
		r.SetDoubt(true)
		require.True(t, r.Waive())
		time.Sleep(time.Minute)
		require.True(t, r.Waived())
		time.Sleep(time.Hour)
		require.False(t, r.Waived())
	})
}
