package snapshot_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/hv"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/store"
)

const mib = 1 << 20

func TestSnapshotOfARunningVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.WithVolumes, "web", "data")
		nodetest.Mark(t, n, "main/web", 1)
		nodetest.Mark(t, n, "main/data", 2)
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		v.Terminal().Type([]byte("abc"))
		synctest.Wait()
		require.NoError(t, nodetest.Take(t, n, "web", "new", false))
		require.Equal(t, hv.StateRunning, v.Status().State)
		require.Equal(t, []string{"new"}, nodetest.Snapshots(t, n, "web"))
		require.Error(t, nodetest.Take(t, n, "web", "new", false))
		require.Equal(t, []string{"new"}, nodetest.Snapshots(t, n, "web"), "the first one is as it was")

		v.Terminal().Type([]byte("def"))
		synctest.Wait()
		require.NoError(t, v.Stop())
		nodetest.Mark(t, n, "main/web", 3)
		nodetest.Mark(t, n, "main/data", 4)
		require.NoError(t, n.Editor.Define("web", []byte("{name: web, memory: 16M, kernel: talk}"), store.Any))

		before := nodetest.Output(v)
		require.NoError(t, nodetest.Revert(t, n, "web", "new"))
		synctest.Wait()
		require.Equal(t, hv.StateRunning, v.Status().State)
		require.EqualValues(t, 8*mib, v.Definition().Memory)
		require.Equal(t, before, nodetest.Output(v), "it goes on, and does not start anew")
		v.Terminal().Type([]byte("ghi"))
		synctest.Wait()
		require.Contains(t, nodetest.Output(v), "ghi")

		require.NoError(t, nodetest.Revert(t, n, "web", "new"), "from a running VM too")
		require.NoError(t, v.Stop())
		require.EqualValues(t, 1, nodetest.Mark(t, n, "main/web", 0))
		require.EqualValues(t, 2, nodetest.Mark(t, n, "main/data", 0))

		require.NoError(t, n.Snapshots.Delete("web", "new"))
		require.ErrorIs(t, n.Snapshots.Delete("web", "new"), snapshot.ErrNotFound)
		p, _ := n.Pools.Find("main")
		open, _ := p.Use()
		require.Len(t, open.Volumes(), 2, "nothing is left of it")
	})
}

func TestSnapshotOfDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.WithVolumes, "web", "data")
		nodetest.Mark(t, n, "main/web", 1)
		require.NoError(t, nodetest.Take(t, n, "web", "off", false))
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		time.Sleep(time.Second)
		require.NoError(t, nodetest.Take(t, n, "web", "disks", true))
		require.Equal(t, []string{"off", "disks"}, nodetest.Snapshots(t, n, "web"))
		list, _ := n.Snapshots.List("web")
		require.False(t, list[0].Memory || list[1].Memory)
		for _, name := range []string{"disks", "off"} {
			require.NoError(t, nodetest.Revert(t, n, "web", name))
			require.Equal(t, hv.StateStopped, v.Status().State)
			require.EqualValues(t, 1, nodetest.Mark(t, n, "main/web", 0))
			nodetest.Mark(t, n, "main/web", 5)
		}
	})
}

func TestSnapshotsThatCannotBe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.WithVolumes, "web", "data")
		for _, c := range []struct{ vm, name, want string }{
			{"own", "new", "sdb is a disk of the machine"},
			{"none", "new", "no such VM"},
			{"web", "a/b", "cannot name a snapshot"},
			{"web", "", "cannot name a snapshot"},
			{"web", "a b", "cannot name a snapshot"},
		} {
			require.ErrorContains(t, nodetest.Take(t, n, c.vm, c.name, false), c.want)
		}
		require.ErrorContains(t, nodetest.Revert(t, n, "web", "none"), "it has none")
		require.NoError(t, nodetest.Take(t, n, "web", "new", false))
		require.ErrorContains(t, nodetest.Revert(t, n, "web", "none"), "there are: new")
		p, volume, err := n.Pools.Volume("main/data")
		require.NoError(t, err)
		require.NoError(t, p.Delete(volume))
		require.ErrorContains(t, nodetest.Revert(t, n, "web", "new"), "main/data is not there any more")
	})
}

// TestCanceledRevert: the VM is stopped then, and can be started.
func TestCanceledRevert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.WithVolumes, "web", "data")
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		require.NoError(t, nodetest.Take(t, n, "web", "new", false))
		ctx, cancel := context.WithCancel(t.Context())
		require.ErrorIs(t, n.Snapshots.Revert(ctx, "web", "new", func(uint64) { cancel() }), context.Canceled)
		require.Equal(t, hv.StateStopped, v.Status().State)
		require.NoError(t, v.Start())
	})
}

func TestStopDuringARevert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.WithVolumes, "web", "data")
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		require.NoError(t, nodetest.Take(t, n, "web", "new", false))
		stop := sync.OnceFunc(func() {
			require.True(t, v.IsReverting())
			require.NoError(t, v.Stop())
		})
		err := n.Snapshots.Revert(t.Context(), "web", "new", func(uint64) { stop() })
		require.ErrorIs(t, err, snapshot.ErrStopped)
		require.NotContains(t, err.Error(), "GPA")
		require.False(t, v.IsReverting())
		require.NoError(t, v.Start())
	})
}

func TestDisksLeftOutOfSnapshots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, strings.NewReplacer("main/data}", "main/data, snapshot: false}", "{device: sdb}", "{device: sdb, snapshot: false}").Replace(nodetest.WithVolumes), "web", "data")
		require.NoError(t, nodetest.Take(t, n, "own", "s", false), "a host disk is no obstacle")
		nodetest.Mark(t, n, "main/web", 1)
		nodetest.Mark(t, n, "main/data", 1)
		require.NoError(t, nodetest.Take(t, n, "web", "s", false))
		nodetest.Mark(t, n, "main/web", 2)
		nodetest.Mark(t, n, "main/data", 2)
		require.NoError(t, nodetest.Revert(t, n, "web", "s"))
		require.EqualValues(t, 1, nodetest.Mark(t, n, "main/web", 0))
		require.EqualValues(t, 2, nodetest.Mark(t, n, "main/data", 0))
		list, _ := n.Snapshots.List("web")
		require.Equal(t, []string{"disk 1, volume main/data"}, list[0].LeftOut)

		for snapshot, disks := range map[string]int{"": 2, "s": 1} {
			x, err := n.Exports.Export(t.Context(), "web", v1.NewExport{Snapshot: snapshot})
			require.NoError(t, err)
			require.Len(t, x.Disks, disks)
			require.NoError(t, x.Close())
		}

		nodetest.Mark(t, n, "main/web", 3)
		c, err := n.Clones.Clone("web", "then", snapshot.CloneOptions{Snapshot: "s"})
		require.NoError(t, err)
		require.NoError(t, c.Run(t.Context(), func(uint64) {}))
		require.Equal(t, []string{"main/then"}, c.Volumes())
		require.Contains(t, c.Notes()[0], "it lacks disk 1")
		require.EqualValues(t, 1, nodetest.Mark(t, n, "main/then", 0))

		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		c, err = n.Clones.Clone("web", "now", snapshot.CloneOptions{})
		require.NoError(t, err)
		require.NoError(t, c.Run(t.Context(), func(uint64) {}))
		require.Equal(t, []string{snapshot.CrashConsistent}, c.Notes())
		require.EqualValues(t, 3, nodetest.Mark(t, n, "main/now", 0))
		require.EqualValues(t, 2, nodetest.Mark(t, n, "main/now-data", 0))
		require.Equal(t, []string{"s"}, nodetest.Snapshots(t, n, "web"))

		time.Sleep(time.Second)
		require.NoError(t, nodetest.Take(t, n, "web", "live", false))
		list, _ = n.Snapshots.List("web")
		require.True(t, list[1].WasOn && !list[1].Memory)
	})
}
