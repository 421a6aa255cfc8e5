package snapshot_test

import (
	"bytes"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/storage/block"
)

// TestRevertZeroesARAMDisk: a RAM disk outlives the run that a revert ends, with all that was
// written since the snapshot.
func TestRevertZeroesARAMDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, "pools: [{name: main, device: sda}]\nvms: [{name: web, memory: 8M, kernel: talk, disks: [{ram: 7172K}]}]")
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		write := func(b byte, at uint64) {
			require.NoError(t, block.WriteAt(v.Backends().Disk(0), bytes.Repeat([]byte{b}, 512), at))
		}
		const kept = 3 * mib
		write(1, kept)
		require.NoError(t, nodetest.Take(t, n, "web", "before", false))
		places := []uint64{0, kept - 512, kept, kept + 512, 5 * mib, 7172<<10 - 512}
		for _, at := range places {
			write(2, at)
		}

		require.NoError(t, nodetest.Revert(t, n, "web", "before"))
		for _, at := range places {
			got, want := make([]byte, 512), byte(0)
			if at == kept {
				want = 1
			}
			require.NoError(t, block.ReadAt(v.Backends().Disk(0), got, at))
			require.Equal(t, want, got[0], "at %d", at)
		}
	})
}

// TestSnapshotWithAPendingChange: memory belongs to the definition that the VM runs with.
func TestSnapshotWithAPendingChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.WithVolumes, "web", "data")
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		for _, size := range []string{"16M", "32M"} {
			require.NoError(t, n.Editor.Define("web", []byte("{name: web, memory: "+size+", kernel: talk}"), store.Any))
		}
		require.NoError(t, nodetest.Take(t, n, "web", "new", false))
		require.NoError(t, v.Stop())
		require.NoError(t, v.Start())
		require.NoError(t, nodetest.Revert(t, n, "web", "new"))
		require.Equal(t, hv.StateRunning, v.Status().State)
		require.EqualValues(t, 8*mib, v.Definition().Memory)
	})
}
