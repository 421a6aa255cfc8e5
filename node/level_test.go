package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
	"ringo/node/nodetest"
)

func TestTheLevelOutlastsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := nodetest.NewMachine(t, 64*mib)
		for _, next := range [][2]release.Level{{release.Newest}, {release.Newest, release.Level02}, {release.Level02, release.Newest}, {release.Newest}} {
			n, err := m.NewNode(t, "node: {state: sda}\n")
			require.NoError(t, err)
			n.Prove(func() bool { return true })
			require.Equal(t, next[0], n.Level())
			require.Equal(t, next[0] >= release.Level03, n.Pools.AllowsPartialExtents())
			if next[1] != 0 {
				require.NoError(t, n.Config.Store().SetLevel(next[1]))
			}
			require.NoError(t, n.Close())
		}
	})
}

func TestANodeThatCannotReadItsStoreUsesNoNewFormat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := nodetest.NewMachine(t, 64*mib).NewNode(t, "node: {state: sdz}\n")
		require.Error(t, n.Config.Store().Err())
		n.Prove(func() bool { return true })
		require.Equal(t, release.Level01, n.Level())
		require.False(t, n.Pools.AllowsPartialExtents())
		require.False(t, n.CanGoBack(), "it may have been finalized")
	})
}
