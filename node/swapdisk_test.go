package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/storage/block"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/pool"
)

func TestOpenSwapVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, d := nodetest.NewRack(t), nodetest.NewDisk("a")
		require.NoError(t, pool.Create(d, 0))
		require.NoError(t, r.Boot("pools: [{name: main, device: sda}]\nvms: [{name: web, memory: 8M, kernel: talk, disks: [{volume: main/swap}]}]", d))
		_, err := r.OpenSwap(t.Context(), bundle.Swap{Volume: "main/swap", Size: 16 * mib})
		require.ErrorIs(t, err, block.ErrNoSpace)
		require.ErrorContains(t, err, "node.swap: volume main/swap: ")

		swap, err := r.OpenSwap(t.Context(), bundle.Swap{Volume: "main/swap", Size: 4 * mib})
		require.NoError(t, err)
		require.Equal(t, []pool.Info{{Name: "swap", Size: 4 * mib, Used: 4 * mib, InUse: true}}, r.Pools.Stores()[0].Volumes())
		require.True(t, r.Pools.IsSwap("main/swap"))
		require.ErrorContains(t, r.Use("web", 1), "in use")
		require.NoError(t, swap.Close())
		require.False(t, r.Pools.IsSwap("main/swap"))
	})
}

func TestOpenSwapDevice(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, old := nodetest.NewRack(t), nodetest.NewDisk("old")
		require.NoError(t, pool.Create(old, 0))
		require.NoError(t, r.Boot(onSda, nodetest.NewDisk("web"), old, nodetest.NewDisk("free")))
		for name, want := range map[string]string{"serial-web": "VM web has serial-web in ringo.yaml", "sdb": "holds a storage pool"} {
			_, err := r.OpenSwap(t.Context(), bundle.Swap{Device: name})
			require.ErrorIs(t, err, errdefs.ErrInUse)
			require.ErrorContains(t, err, want)
		}
		swap, err := r.OpenSwap(t.Context(), bundle.Swap{Device: "sdc"})
		require.NoError(t, err)
		require.Equal(t, "swap", r.Devices()[2].User)
		require.NoError(t, swap.Close())
	})
}

func TestOpenSwapLUN(t *testing.T) {
	_, n := nodetest.Load(t, 64*mib, withSAN)
	unit := memtarget.NewUnit(mib)
	join(t, n, &memtarget.Target{Name: "iqn.2026-01.org.example:disks", User: "node1", Secret: "nobody sees this", Unit: unit})
	swap, err := n.OpenSwap(t.Context(), bundle.Swap{SAN: "again/1"})
	require.NoError(t, err)
	require.ErrorContains(t, n.VMs.List()[0].Start(), "because swap has it")
	require.NoError(t, block.WriteAt(swap, make([]byte, 512), 0))
	require.NoError(t, swap.Close())

	unit.ReserveForAnother(7)
	_, err = n.OpenSwap(t.Context(), bundle.Swap{SAN: "array/1"})
	require.ErrorIs(t, err, block.ErrFenced)
}
