package snapshot_test

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/memory"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/vm"
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/faulty"
)

// memoryImage is the RAM in a snapshot of a VM without RAM disks.
type memoryImage struct {
	hv.Content
	ram []byte
}

func (m memoryImage) Memory(at memory.GPA, p []byte) error {
	copy(m.ram[at:], p)
	return nil
}

// TestPausedVMWaitsForNoDisk: the last round of a snapshot is written when the VM runs again.
func TestPausedVMWaitsForNoDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var watched atomic.Pointer[vm.VM]
		var whilePaused atomic.Int32
		m := nodetest.NewMachine(t, 64*mib)
		m.Host.Disks[0].Disk = &faulty.Injector{Disk: m.Host.Disks[0].Disk, Before: func(*block.Request) error {
			if v := watched.Load(); v != nil && v.Status().State == hv.StatePaused {
				whilePaused.Add(1)
			}
			return nil
		}}
		n, err := m.NewNode(t, "pools: [{name: main, device: sda}]\nvms: [{name: web, memory: 8M, kernel: talk}]")
		require.ErrorContains(t, err, "pool create main")
		p, err := n.Pools.Find("main")
		require.NoError(t, err)
		require.NoError(t, p.Create(false))
		v, _ := n.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		watched.Store(v)
		image := func(name string, afterRound func(uint64)) []byte {
			require.NoError(t, n.Snapshots.Take(t.Context(), "web", name, snapshot.Options{Progress: afterRound}))
			open, volume, err := n.Pools.Volume("main/web@" + name + "+vm")
			require.NoError(t, err)
			d, err := open.Volume(volume)
			require.NoError(t, err)
			defer d.Close()
			f, err := checkpoint.Open(d)
			require.NoError(t, err)
			to := memoryImage{ram: make([]byte, 8*mib)}
			_, err = f.Restore(to, func(uint64) error { return nil })
			require.NoError(t, err)
			return to.ram
		}
		before := image("before", func(uint64) {})
		during := image("during", func(uint64) {
			v.Terminal().Type([]byte("abc")) // its interrupt writes to the stack
			synctest.Wait()
		})
		after := image("after", func(uint64) {})
		require.Zero(t, whilePaused.Load())
		require.False(t, bytes.Equal(before, during))
		require.True(t, bytes.Equal(during, after))
	})
}
