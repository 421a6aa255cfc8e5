package nodesim

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/health"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/faulty"
)

// TestPulledDiskRejoinsItsClusterPool pulls a node's disk while the pool is idle, and then under a guest's writes.
func TestPulledDiskRejoinsItsClusterPool(t *testing.T) {
	scenario(t, layout{kind: ownDisks, nodes: 3}, func(t *testing.T, w *world) {
		a := w.machines[0]
		medium := a.hardware.Host.Disks[3].Disk
		stay := &faulty.Injector{Disk: medium}
		a.cutPower()
		a.hardware.Host.Disks[3].Disk = stay
		a.start()
		time.Sleep(time.Minute)
		n, name := a.up.Load().node, poolDisk
		has := func(kind health.Kind) bool {
			return slices.ContainsFunc(n.Problems(), func(p health.Problem) bool { return p.Kind == kind })
		}
		pullAndPlug := func() {
			at, err := n.Disks.Find(name)
			require.NoError(t, err)
			stay.Fail(block.ErrGone)
			n.UnplugDisk(at.Host().Disk, "it was pulled out", false)
			time.Sleep(time.Minute)
			require.True(t, has(health.PoolUnreachable))

			stay = &faulty.Injector{Disk: medium}
			name = n.PlugDisk(hostdisk.Disk{Driver: "ram", Disk: stay}) // a new one, since it has no serial number
			time.Sleep(time.Minute)
			require.False(t, has(health.PoolUnreachable))
		}
		pullAndPlug()
		g := w.protectedGuest(w.machines[1], mirroredVM, 3)
		pullAndPlug()
		w.mustWrite(recoveryTime, g)
		w.awaitWhole()
	})
}
