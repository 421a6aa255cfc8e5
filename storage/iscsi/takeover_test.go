package iscsi

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
)

// A reset delays a live migration, and can hang LIO.
func TestOnlyAnUnprovenAbortCostsAReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		target, c := newTarget(t, 2, func(f *memtarget.Target) { f.AbortLimit = time.Second })
		c.timeouts = timeouts{}
		node := func(n int) *Disk {
			c.Initiator = fmt.Sprintf("iqn.2026-01.org.example:node%d", n)
			d := open(t, c)
			eventually(t, d, "active", "active")
			return d
		}
		one, two, three := node(1), node(2), node(3)
		require.NoError(t, one.Fence(t.Context(), 1))
		require.NoError(t, two.Fence(t.Context(), 2, 1))
		require.NoError(t, two.Close())
		two = node(2)
		require.NoError(t, two.Fence(t.Context(), 2), "after a restart of its node")
		require.Zero(t, target.Resets())

		target.StallWrite()
		go func() { _ = block.WriteAt(two, sectorOf(9), 0) }()
		synctest.Wait()
		require.ErrorIs(t, three.Fence(t.Context(), 3, 2), block.ErrUnproven)
		require.Equal(t, ownedBy(3), fences(t, one))
		target.FinishWrite()
		resets := target.Resets()
		require.NoError(t, one.Fence(t.Context(), 4, 3))
		require.Equal(t, resets+1, target.Resets())

		require.NoError(t, two.Fence(t.Context(), 5, 4))
		require.Equal(t, resets+1, target.Resets())
		raw, err := two.sessions()[0].readReservation()
		require.NoError(t, err)
		require.Equal(t, ownedBy(5), raw, "what earlier versions read")
	})
}
