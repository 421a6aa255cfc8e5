package member_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/tpm/tpmtest"
	"ringo/node/nodetest"
)

// A second copy of the disk moves the NVRAM to the state, and from there to a new volume.
func TestNVRAMMovesWhileItsGuestKeepsWriting(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		require.NoError(t, x.a.pool().SetCopies("web", 1))
		x.b.protect("web", onVolumeWithTPM)
		x.askTPM(tpmtest.Write, "first")
		time.Sleep(130 * time.Second)
		copies := func() int {
			if v := x.b.Node.Pools.Cluster().State().Volumes[x.b.VM("web").NVRAM.Volume]; v != nil {
				return v.Copies
			}
			return 0
		}
		require.Equal(t, 1, copies())

		x.latency.Store(int64(50 * time.Millisecond))
		require.NoError(t, x.a.pool().SetCopies("web", 2))
		var last string
		for began := time.Now(); copies() != 2; time.Sleep(100 * time.Millisecond) {
			require.Less(t, time.Since(began), 40*time.Second, "it has %d copies", copies())
			last = fmt.Sprint(time.Since(began))
			x.askTPM(tpmtest.Write, last)
		}
		x.latency.Store(0)
		x.b.cut()
		time.Sleep(20 * time.Second)
		require.Equal(t, last, nodetest.AskTPM(t, owner(t, "web", x.a, x.c).Node, "web", tpmtest.Read, ""))
	})
}
