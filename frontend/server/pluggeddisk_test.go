package server_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/faulty"
)

func TestPulledDiskRejoinsItsPool(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		i, ctx := install(t), t.Context()
		disks := withNVMe(i)
		s := i.AddMember("a")
		c := s.As("ann")
		createTank(t, c)
		require.NoError(t, c.Volumes().Create(ctx, "tank/web", 1<<20))
		pull := func(name string, fake *faulty.Injector) {
			at, err := s.Node.Disks.Find(name)
			require.NoError(t, err)
			fake.Fail(block.ErrGone)
			s.Node.UnplugDisk(at.Host().Disk, "it was pulled out", false)
			time.Sleep(time.Minute)
		}

		pull("nvme0n1", (*disks)[0])
		nodetest.Mark(t, s.Node, "tank/web", 7)
		require.True(t, hasProblem(t, c, "disk-removed", "disk nvme0n1"))
		require.True(t, hasProblem(t, c, "mirror-degraded", "pool tank"))

		lit := false
		s.Node.PlugDisk(hostdisk.Disk{Name: "nvme9n1", Driver: "nvme", Disk: (*disks)[0].Disk, Slot: "slot 5", Locate: func(on bool) error {
			lit = on
			return nil
		}})
		time.Sleep(time.Minute)
		require.False(t, hasProblem(t, c, "mirror-degraded", "pool tank"))
		all, err := c.Node().Disks(ctx)
		require.NoError(t, err)
		back := all[slices.IndexFunc(all, func(d v1.Disk) bool { return d.Slot == "slot 5" })]
		require.Equal(t, []any{"pool tank", true}, []any{back.User, back.Light})
		require.NoError(t, c.Node().LocateDisk(ctx, back.Name, true))
		require.True(t, lit)
		refused(t, http.StatusConflict, c.Node().LocateDisk(ctx, "nvme1n1", true))

		pull("nvme1n1", (*disks)[1])
		require.EqualValues(t, 7, nodetest.Mark(t, s.Node, "tank/web", 0))
	})
}
