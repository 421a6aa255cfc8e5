package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/storage/block"
)

// TestLimitsAreForTheGuestOnly: the node's copy of a disk is not throttled.
func TestLimitsAreForTheGuestOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Node{}
		n.drives.users, n.drives.host = map[string]string{}, newDrives(t).host
		def := &bundle.VM{Name: "web", Disks: []bundle.Disk{
			{Device: "sda1", IOPS: 10}, {Device: "sda2", Rate: 64 << 10, Burst: time.Second}, {Device: "nvme0n1p1"},
		}}
		vm := &VM{node: n}
		vm.body.Store(&body{def: def})
		c, err := vm.cards(nil, def)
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
		require.Nil(t, c.Disks[2].Limited)
		require.Zero(t, takes(c.Disks[0].Disk))
		require.Equal(t, Throttled{Limits: 11 * time.Second}, vm.Throttled())
	})
}
