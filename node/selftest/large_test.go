package selftest

import (
	"context"
	"fmt"
	"runtime"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/node"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// A request that hangs keeps its buffers.
func TestManyHungDisksTakeLittleMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hung := (&faulty.Injector{Disk: ram.NewBytes(make([]byte, 2<<20), false)}).Hold(faulty.All)
		m := newMachine(t, func(h *node.Host) {
			for i := range 500 {
				h.Disks = append(h.Disks, hostdisk.Disk{Name: fmt.Sprint("disk", i), Disk: hung})
			}
		})
		defer hung.Release()
		defer hung.Fail(context.Canceled)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		found := lines(m.checkDisks)
		runtime.ReadMemStats(&after)
		require.Len(t, found, 500)
		require.Contains(t, found[499], "does not answer")
		require.Less(t, (after.TotalAlloc-before.TotalAlloc)>>20, uint64(32), "MiB")
	})
}

func TestManyNICs(t *testing.T) {
	m := newMachine(t, func(h *node.Host) {
		for i := range byte(40) {
			here, _ := nodetest.Patches()
			h.NICs = append(h.NICs, network.NIC{Name: fmt.Sprint("eth", i), MAC: ether.MAC{2, 5: i}, Link: here[0]})
		}
	})
	require.Len(t, lines(func(ctx context.Context, f *Findings) {
		ctx, cancel := context.WithCancel(ctx)
		cancel()
		m.checkLinks(ctx, f)
	}), 40)
}
