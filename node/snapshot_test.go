package node_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node"
	"ringo/node/snapshot"
	"ringo/node/store"
)

const keeper = `
node: {state: sdb}
pools: [{name: main, device: sda}]
vms:
  - {name: web, memory: 8M, kernel: talk, disks: [{volume: main/web}, {volume: main/data}, {ram: 64K}]}
  - {name: own, memory: 8M, kernel: talk, disks: [{device: sdb}]}
`

func take(t *testing.T, n *node.Node, vm, name string, disksOnly bool) error {
	return n.Snapshots.Take(t.Context(), vm, name, snapshot.Options{DisksOnly: disksOnly, Progress: func(uint64) {}})
}

func revert(t *testing.T, n *node.Node, vm, name string) error {
	return n.Snapshots.Revert(t.Context(), vm, name, func(uint64) {})
}

func names(t *testing.T, n *node.Node, vm string) (all []string) {
	list, err := n.Snapshots.List(vm)
	require.NoError(t, err)
	for _, s := range list {
		all = append(all, s.Name)
	}
	return all
}

func TestSnapshotOfARunningVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pooled(t, keeper, "web", "data")
		mark(t, n, "main/web", 1)
		mark(t, n, "main/data", 2)
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		v.Terminal().Type([]byte("abc"))
		synctest.Wait()
		require.NoError(t, take(t, n, "web", "new", false))
		require.Equal(t, hv.StateRunning, v.Status().State)
		require.Equal(t, []string{"new"}, names(t, n, "web"))
		require.Error(t, take(t, n, "web", "new", false))
		require.Equal(t, []string{"new"}, names(t, n, "web"), "the first one is as it was")

		v.Terminal().Type([]byte("def"))
		synctest.Wait()
		require.NoError(t, v.Stop())
		mark(t, n, "main/web", 3)
		mark(t, n, "main/data", 4)
		require.NoError(t, n.Editor.Define("web", []byte("{name: web, memory: 16M, kernel: talk}"), store.Any))

		before := text(v)
		require.NoError(t, revert(t, n, "web", "new"))
		synctest.Wait()
		require.Equal(t, hv.StateRunning, v.Status().State)
		require.EqualValues(t, 8*mib, v.Definition().Memory)
		require.Equal(t, before, text(v), "it goes on, and does not start anew")
		v.Terminal().Type([]byte("ghi"))
		synctest.Wait()
		require.Contains(t, text(v), "ghi")

		require.NoError(t, revert(t, n, "web", "new"), "from a running VM too")
		require.NoError(t, v.Stop())
		require.EqualValues(t, 1, mark(t, n, "main/web", 0))
		require.EqualValues(t, 2, mark(t, n, "main/data", 0))

		require.NoError(t, n.Snapshots.Delete("web", "new"))
		require.ErrorIs(t, n.Snapshots.Delete("web", "new"), snapshot.ErrNotFound)
		p, _ := n.Pools.Find("main")
		open, _ := p.Use()
		require.Len(t, open.Volumes(), 2, "nothing is left of it")
	})
}

func TestSnapshotOfDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pooled(t, keeper, "web", "data")
		mark(t, n, "main/web", 1)
		require.NoError(t, take(t, n, "web", "off", false))
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		time.Sleep(time.Second)
		require.NoError(t, take(t, n, "web", "disks", true))
		require.Equal(t, []string{"off", "disks"}, names(t, n, "web"))
		list, _ := n.Snapshots.List("web")
		require.False(t, list[0].Memory || list[1].Memory)
		for _, name := range []string{"disks", "off"} {
			require.NoError(t, revert(t, n, "web", name))
			require.Equal(t, hv.StateStopped, v.Status().State)
			require.EqualValues(t, 1, mark(t, n, "main/web", 0))
			mark(t, n, "main/web", 5)
		}
	})
}

func TestSnapshotsThatCannotBe(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pooled(t, keeper, "web", "data")
		for _, c := range []struct{ vm, name, want string }{
			{"own", "new", "sdb is a disk of the machine"},
			{"none", "new", "no such VM"},
			{"web", "a/b", "cannot name a snapshot"},
			{"web", "", "cannot name a snapshot"},
			{"web", "a b", "cannot name a snapshot"},
		} {
			require.ErrorContains(t, take(t, n, c.vm, c.name, false), c.want)
		}
		require.ErrorContains(t, revert(t, n, "web", "none"), "it has none")
		require.NoError(t, take(t, n, "web", "new", false))
		require.ErrorContains(t, revert(t, n, "web", "none"), "there are: new")
		p, volume, err := n.Pools.Volume("main/data")
		require.NoError(t, err)
		require.NoError(t, p.Delete(volume))
		require.ErrorContains(t, revert(t, n, "web", "new"), "main/data is not there any more")
	})
}

// TestCanceledRevert: the VM is stopped then, and can be started.
func TestCanceledRevert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := pooled(t, keeper, "web", "data")
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		require.NoError(t, take(t, n, "web", "new", false))
		ctx, cancel := context.WithCancel(t.Context())
		require.ErrorIs(t, n.Snapshots.Revert(ctx, "web", "new", func(uint64) { cancel() }), context.Canceled)
		require.Equal(t, hv.StateStopped, v.Status().State)
		require.NoError(t, v.Start())
	})
}
