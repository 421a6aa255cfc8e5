package snapshot_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/internal/release"
	"ringo/node"
	"ringo/node/snapshot"
	"ringo/node/store"
)

// newNodeWithoutIDs returns a node at the level of release 0.4, where a rename copies checkpoints.
func newNodeWithoutIDs(t *testing.T) *node.Node {
	n := newNode(t, "")
	text, _, err := n.VMs.Text("web")
	require.NoError(t, err)
	require.NoError(t, n.Config.Store().SetLevel(release.Level04))
	require.NoError(t, n.Editor.Delete("web", store.Any))
	require.NoError(t, n.Editor.Define("web", text, ""))
	return n
}

func TestLeftoversOfAnInterruptedRenameSpareTheDiskSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNodeWithoutIDs(t)
		volumes := func() (all []string) {
			for _, v := range n.Pools.Stores()[0].Volumes() {
				all = append(all, v.Name)
			}
			return all
		}
		require.NoError(t, n.Snapshots.Take(t.Context(), "web", "mine", snapshot.Options{}))
		export, err := n.Exports.Export(t.Context(), "web", v1.NewExport{Owner: "abcd"})
		require.NoError(t, err)
		require.NoError(t, export.Close())
		before := volumes()

		require.Panics(t, func() {
			_ = n.Snapshots.Rename(t.Context(), "web", "shop", func() error { panic("the node fails") })
		})
		require.Len(t, volumes(), len(before)+2)
		n.Housekeeper.Tidy()
		require.NoError(t, n.Editor.Define("shop", []byte("{name: shop, memory: 8M, kernel: talk}"), ""))
		require.NoError(t, n.Snapshots.Delete("shop", "mine"))
		require.ElementsMatch(t, before, volumes())

		require.NoError(t, n.Editor.Delete("web", store.Any))
		n.Housekeeper.Tidy()
		require.NotContains(t, volumes(), "web@"+export.Snapshot.Name, "it goes with its last checkpoint")
	})
}

// In a cluster, a namesake from another node can become an HA VM before the leftover is deleted.
func TestVMThatListsALeftoverSparesItsDiskSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNodeWithoutIDs(t)
		require.NoError(t, n.Editor.Define("shop", []byte("{name: shop, memory: 8M, kernel: talk}"), ""))
		require.NoError(t, n.Snapshots.Take(t.Context(), "web", "mine", snapshot.Options{}))
		require.Panics(t, func() {
			_ = n.Snapshots.Rename(t.Context(), "web", "shop", func() error { panic("the node fails") })
		})
		require.NoError(t, n.Snapshots.Delete("shop", "mine"))
		kept, err := n.Snapshots.List("web")
		require.NoError(t, err)
		require.Len(t, kept, 1)
		require.Empty(t, kept[0].Problem)
	})
}

func TestLeftoverOfARenameGoesAfterTheVMHasOtherDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNodeWithoutIDs(t)
		require.NoError(t, n.Editor.Define("shop", []byte("{name: shop, memory: 8M, kernel: talk}"), ""))
		require.NoError(t, n.Snapshots.Take(t.Context(), "web", "mine", snapshot.Options{}))
		require.Panics(t, func() {
			_ = n.Snapshots.Rename(t.Context(), "web", "shop", func() error {
				require.NoError(t, n.Editor.Delete("web", store.Any))
				panic("the node fails")
			})
		})
		require.True(t, n.Snapshots.MayExist("web"))
		n.Housekeeper.Tidy()
		n.Housekeeper.Tidy()
		require.False(t, n.Snapshots.MayExist("web"))
		kept, err := n.Snapshots.List("shop")
		require.NoError(t, err)
		require.Len(t, kept, 1)
		require.Empty(t, kept[0].Problem)
	})
}

func TestCopyOfARenameGoesAfterItsSnapshotWasDeletedWithoutIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNodeWithoutIDs(t)
		p := n.Pools.Stores()[0]
		tidied := func() []string {
			n.Housekeeper.Tidy()
			n.Housekeeper.Tidy()
			return volumeNames(n)
		}
		require.NoError(t, n.Snapshots.Take(t.Context(), "web", "mine", snapshot.Options{}))
		require.Panics(t, func() {
			_ = n.Snapshots.Rename(t.Context(), "web", "shop", func() error { panic("the node fails") })
		})
		require.NoError(t, p.Delete("web@mine+vm"))
		require.Contains(t, tidied(), "shop@mine+vm", "it is the last checkpoint of web@mine")

		require.NoError(t, p.MoveToTrash("web"))
		require.Contains(t, tidied(), "shop@mine+vm", "web@mine may return")
		require.NoError(t, p.Restore(p.Trash()[0].ID, "web"))

		require.NoError(t, p.Delete("web@mine"))
		require.Equal(t, []string{"web"}, tidied())
	})
}
