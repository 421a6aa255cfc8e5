package vm

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/node/admission"
	"ringo/node/inventory"
	"ringo/node/storage"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// TestLimitsAreForTheGuestOnly: the node's copy of a disk is not throttled.
func TestLimitsAreForTheGuestOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var all []hostdisk.Disk
		for _, name := range []string{"sda", "sdb", "sdc"} {
			all = append(all, hostdisk.Disk{Name: name, Disk: ram.NewBytes(make([]byte, 1<<20), false)})
		}
		pools := storage.NewPools(hostdisk.New(all, new(inventory.Current)), admission.New(64<<20, func() uint64 { return 0 }, nil), nil, nil)
		def := &bundle.VM{Name: "web", Disks: []bundle.Disk{
			{Device: "sda", IOPS: 10}, {Device: "sdb", Rate: 64 << 10, Burst: time.Second}, {Device: "sdc"},
		}}
		v := &VM{manager: NewManager(Env{Storage: storage.NewBackends(pools, nil, nil)})}
		v.instances.current.Store(&instance{def: def})
		v.backends.init(v, def.Name)
		c, err := v.backends.open(nil, def)
		require.NoError(t, err)
		defer c.Close()
		takes := func(d block.Disk) time.Duration {
			begin := time.Now()
			for range 12 {
				require.NoError(t, block.ReadAt(d, make([]byte, 64<<10), 0))
			}
			return time.Since(begin)
		}
		require.Equal(t, time.Second, takes(c.Disks[0].Limited))
		require.Equal(t, 10*time.Second, takes(c.Disks[1].Limited))
		require.Zero(t, takes(c.Disks[2].Limited))
		require.Zero(t, takes(c.Disks[0].Disk))
		require.Equal(t, Throttled{Limits: 11 * time.Second}, v.Backends().Throttled())
	})
}
