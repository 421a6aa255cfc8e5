package server_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/storage/medium/mediumtest"
)

// TestRollingUpdateWaitsForARestartInProgress: a canceled update has left b on its way down, where
// it waits for a guest. Another update must not restart a second node of the three meanwhile.
func TestRollingUpdateWaitsForARestartInProgress(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		var restarts atomic.Int32 // no node comes back
		i := install(t)
		i.More = "  - {name: slow, memory: 8M, kernel: deaf}\n"
		i.WithBootDisk(t, func() { restarts.Add(1) })
		nodes := threeMembers(t, i)
		a, b, c := nodes["a"], nodes["b"], nodes["c"]
		b.act("slow", "start")
		image := mediumtest.Image(7, 9000)
		first, err := a.startUpdate("ann", image)
		require.NoError(t, err)
		eventually(t, "b goes down", func() bool { return b.logHas("is asked to shut down") })
		require.NoError(t, a.As("ann").Tasks().Cancel(t.Context(), first.ID))
		time.Sleep(5 * time.Second)

		_, err = c.startUpdate("ann", image)
		require.ErrorContains(t, err, "node b: it is about to restart")
		time.Sleep(2 * time.Minute)
		require.EqualValues(t, 1, restarts.Load(), "nodes that are down at once")
	})
}

// TestRollingUpdateWaitsForAnImageOnTrial: its node would get the next image in the running slot.
func TestRollingUpdateWaitsForAnImageOnTrial(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i := install(t)
		i.WithBootDisk(t, func() {})
		withDisk := i.Customize
		i.Customize = func(h *node.Host) {
			withDisk(h)
			h.Slot = "b"
		}
		nodes := threeMembers(t, i)
		go nodes["b"].Node.Prove(func() bool { return true })
		time.Sleep(time.Second)
		_, err := nodes["a"].startUpdate("ann", mediumtest.Image(7, 9000))
		require.ErrorContains(t, err, "node b: its image is not the default yet")
		time.Sleep(node.ProofTime)
		b, err := nodes["b"].As("ann").Node().Get(t.Context())
		require.NoError(t, err)
		require.Empty(t, b.Health.Cluster)
	})
}
