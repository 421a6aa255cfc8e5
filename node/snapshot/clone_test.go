package snapshot_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/vm"
)

const original = `
node: {state: sdb}
pools: [{name: main, device: sda}]
networks: [{name: lan}]
vms:
  - name: web
    memory: 8M
    kernel: talk # it talks
    disks: [{volume: main/web}, {volume: main/web-data, read-only: true}, {volume: main/data}, {ram: 64K}]
    nics: [{network: lan, mac: 52:54:00:12:34:56}]
    cloud-init: {hostname: web, dns: 9.9.9.9}
  - {name: own, memory: 8M, kernel: talk, disks: [{device: sdb}]}
`

func TestClone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, original, "web", "web-data", "data", "new-data")
		nodetest.Mark(t, n, "main/web", 1)
		nodetest.Mark(t, n, "main/data", 2)
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		require.NoError(t, v.Pause(t.Context()))

		c, err := n.Clones.Clone("web", "new", snapshot.CloneOptions{})
		require.NoError(t, err)
		require.ErrorIs(t, v.Resume(), vm.ErrCopying)
		var done uint64
		require.NoError(t, c.Run(t.Context(), func(n uint64) { done = n }))
		require.NotZero(t, done)
		require.NoError(t, v.Resume())

		w, err := n.VMs.Find("new")
		require.NoError(t, err)
		d := w.Definition()
		require.Equal(t, []string{"main/new", "main/new-data-2", "main/new-data-3", ""},
			[]string{d.Disks[0].Volume, d.Disks[1].Volume, d.Disks[2].Volume, d.Disks[3].Volume})
		require.True(t, d.Disks[1].ReadOnly)
		require.NotContains(t, []string{"", v.Definition().NICs[0].MAC}, d.NICs[0].MAC)
		require.Equal(t, "new", d.CloudInit.Hostname)
		require.Equal(t, byte(1), nodetest.Mark(t, n, "main/new", 0))
		require.Equal(t, byte(2), nodetest.Mark(t, n, "main/new-data-3", 0))
		text, _, err := n.VMs.Text("new")
		require.NoError(t, err)
		require.Contains(t, string(text), "# it talks")
		require.NoError(t, w.Start())
		synctest.Wait()
		require.Equal(t, hv.StateRunning, w.Status().State)

		// The one that is off, and what cannot be.
		require.NoError(t, w.Stop())
		require.NoError(t, nodetest.Clone(t, n, "new", "third"))
		require.ErrorIs(t, nodetest.Clone(t, n, "new", "third"), vm.ErrExists)
		require.ErrorIs(t, nodetest.Clone(t, n, "none", "x"), errdefs.ErrNoVM)
		require.ErrorContains(t, nodetest.Clone(t, n, "own", "x"), "sdb is a disk of the machine")
		require.ErrorContains(t, nodetest.Clone(t, n, "new", "a b"), "expected a name")
		require.NoError(t, w.Start(), "a refused clone holds nothing up")
	})
}

func TestCloneIsCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, original, "web", "web-data", "data")
		nodetest.Mark(t, n, "main/web", 1)
		nodetest.Mark(t, n, "main/data", 2)
		c, err := n.Clones.Clone("web", "new", snapshot.CloneOptions{})
		require.NoError(t, err)
		v, _ := n.VMs.Find("web")
		require.ErrorIs(t, v.Start(), vm.ErrCopying)
		ctx, cancel := context.WithCancel(t.Context())
		first := uint64(0)
		require.ErrorIs(t, c.Run(ctx, func(done uint64) {
			if first == 0 {
				first = done
			}
			if done > first { // the second volume
				cancel()
			}
		}), context.Canceled)
		p, _ := n.Pools.Find("main")
		open, _ := p.Use()
		require.Len(t, open.Volumes(), 3)
		_, err = n.VMs.Find("new")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
		require.NoError(t, v.Start())
	})
}
