package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
	"ringo/node/nodetest"
	"ringo/storage/block"
	"ringo/storage/disktest"
)

func (r *renameRack) setLevel(l release.Level) { require.NoError(r.T, r.Config.Store().SetLevel(l)) }

// renameByCopy renames a VM as below level 0.5. meanwhile runs after the checkpoints are copied.
func (r *renameRack) renameByCopy(from, to string, meanwhile func()) {
	require.NoError(r.T, r.Snapshots.Rename(r.T.Context(), from, to, func() error {
		meanwhile()
		return r.Editor.Rename(r.find(from), to)
	}))
}

// A node's level falls when it joins a cluster whose upgrade is not final.
func TestVMsKeepTheirIDsAndSnapshotsThroughALowerLevel(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRenameRack(t)
		ofBundle, created := r.find("demo").ID(), r.define("web").ID()
		for _, name := range []string{"demo", "web"} {
			require.NoError(t, nodetest.Take(t, r.Node, name, "before", true))
		}

		r.setLevel(release.Level04)
		r.renameByCopy("demo", "lab", func() {})
		r.renameByCopy("web", "shop", func() {})
		r.restart()
		check := func() {
			t.Helper()
			for _, name := range []string{"lab", "shop"} {
				require.ElementsMatch(t, []string{"before", "meanwhile"}, nodetest.Snapshots(t, r.Node, name), name)
			}
		}
		for _, name := range []string{"lab", "shop"} {
			require.NoError(t, nodetest.Take(t, r.Node, name, "meanwhile", true))
		}
		check()

		r.setLevel(release.Level05)
		check()
		require.Equal(t, ofBundle, r.find("lab").ID())
		require.Equal(t, created, r.find("shop").ID())
		require.Equal(t, "shop", r.find("shop").Identity().Claim().Name, "for the backups that were made meanwhile")
	})
}

func TestARenameByCopyOutlastsTheFinalization(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRenameRack(t)
		r.setLevel(release.Level04)
		r.define("web")
		require.NoError(t, nodetest.Take(t, r.Node, "web", "old", true))
		r.renameByCopy("web", "shop", func() { r.setLevel(release.Level05) })
		require.Equal(t, []string{"old"}, nodetest.Snapshots(t, r.Node, "shop"))
		require.Zero(t, r.Snapshots.Orphans("shop"))
	})
}

// Release 0.4 wrote the two disks of a renameRack, which never change. Each snapshot's disk has another byte:
//
//   - web has no mark, and the snapshot old (1).
//   - db has a mark, and the snapshot second (3). An earlier db has left the snapshot old (2).
//   - gone is deleted, and has left the snapshot old (4).
//   - shop got the snapshot old (5) while it was named store.
func TestSnapshotsOfRelease6a4c0055StayWithTheirVMs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &renameRack{Rack: nodetest.NewRack(t), main: nodetest.NewDisk("main"), kept: nodetest.NewDisk("kept"), volumes: 5}
		require.NoError(t, block.WriteAt(r.main, disktest.GoldenImage(t, "marks-6a4c0055.pool.gz"), 0))
		require.NoError(t, block.WriteAt(r.kept, disktest.GoldenImage(t, "marks-6a4c0055.state.gz"), 0))
		r.restart()
		require.Equal(t, release.Level04, r.Level())
		check := func(name, snapshot string, content byte, orphans int) {
			t.Helper()
			require.Equal(t, []string{snapshot}, nodetest.Snapshots(t, r.Node, name))
			require.Equal(t, orphans, r.Snapshots.Orphans(name))
			require.NoError(t, nodetest.Revert(t, r.Node, name, snapshot))
			require.Equal(t, content, nodetest.Mark(t, r.Node, r.find(name).Latest().Disks[0].Volume, 0))
		}
		check("db", "second", 3, 1)
		mark := r.find("db").Identity()

		r.setLevel(release.Level05)
		r.restart()
		require.EqualValues(t, mark, r.find("db").ID())
		require.NoError(t, r.Editor.Rename(r.find("web"), "store"))
		check("store", "old", 1, 0)
		check("db", "second", 3, 1)
		check("shop", "old", 5, 0)
		r.define("gone")
		require.Empty(t, nodetest.Snapshots(t, r.Node, "gone"))
		require.Equal(t, 1, r.Snapshots.Orphans("gone"))
	})
}
