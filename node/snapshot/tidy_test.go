package snapshot_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/snapshot"
	"ringo/storage/pool"
)

func volumeNames(n *node.Node) (all []string) {
	for _, v := range n.Pools.Stores()[0].Volumes() {
		all = append(all, v.Name)
	}
	return all
}

func backUpOnce(t *testing.T, n *node.Node) (base string) {
	export, err := n.Exports.Export(t.Context(), "web", v1.NewExport{Owner: "abcd"})
	require.NoError(t, err)
	require.NoError(t, export.Close())
	return export.Snapshot.Name
}

func TestTidyLeavesAVMAloneWhileItIsRenamed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNodeWithoutIDs(t)
		base := backUpOnce(t, n)
		v, err := n.VMs.Find("web")
		require.NoError(t, err)
		require.NoError(t, n.Snapshots.Rename(t.Context(), "web", "shop", func() error {
			n.Housekeeper.Tidy()
			defer n.Housekeeper.Tidy()
			return n.Editor.Rename(v, "shop")
		}))
		require.ElementsMatch(t, []string{"web", "web@" + base, "shop@" + base + "+vm"}, volumeNames(n))
	})
}

func TestTidyDeletesWhatFailuresLeaveOfOwnSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "")
		p := n.Pools.Stores()[0]
		whole, partial := backUpOnce(t, n), backUpOnce(t, n)
		require.NoError(t, p.Delete("web@"+partial))
		for _, name := range []string{"backup+abcdorphan", "auto+000101-0000", "mine"} {
			c, err := p.Capture(pool.Pair{Volume: "web", Snapshot: "web@" + name})
			require.NoError(t, err)
			require.NoError(t, c.Commit())
		}
		n.Housekeeper.Tidy()
		require.ElementsMatch(t, []string{"web", "web@mine", "web@" + whole, "web@" + whole + "+vm"}, volumeNames(n))
	})
}

func TestSnapshotKeepsItsPartsOrSaysWhatItLacks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "")
		require.NoError(t, n.Snapshots.Take(t.Context(), "web", "good", snapshot.Options{}))
		for _, part := range []string{"main/web@good", "main/web@good+vm"} {
			require.ErrorIs(t, n.Snapshots.CheckDeleteVolume(part), errdefs.ErrInUse, part)
		}
		all, err := n.Snapshots.List("web")
		require.NoError(t, err)
		require.Empty(t, all[0].Problem)

		require.NoError(t, n.Pools.Stores()[0].MoveToTrash("web"))
		all, err = n.Snapshots.List("web")
		require.NoError(t, err)
		require.Equal(t, "the volume main/web is not there any more", all[0].Problem)
	})
}

func TestRevertKeepsTheTags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "")
		define := func(more string) {
			require.NoError(t, n.Editor.Define("web", []byte("{name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}], "+more+"}"), "*"))
		}
		define("tags: [shop], notes: then")
		require.NoError(t, n.Snapshots.Take(t.Context(), "web", "s", snapshot.Options{}))
		for more, tags := range map[string][]string{"tags: [office]": {"office"}, "notes: now": nil} {
			define(more)
			require.NoError(t, n.Snapshots.Revert(t.Context(), "web", "s", func(uint64) {}))
			v, err := n.VMs.Find("web")
			require.NoError(t, err)
			require.Equal(t, tags, v.Latest().Tags)
			require.Equal(t, "then", v.Latest().Notes)
		}
	})
}
