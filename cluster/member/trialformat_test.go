package member_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/member"
	"ringo/internal/release"
	"ringo/node/storage/hostdisk"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

// TestFormatsWaitForAnImageOnTrial: a member is lost before its new image is the default, so its next
// boot uses the earlier one.
func TestFormatsWaitForAnImageOnTrial(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		final := func(want bool) {
			t.Helper()
			time.Sleep(3 * time.Minute)
			require.Equal(t, want, x.a.Node.Pools.Cluster().AllowsPartialExtents(), "partial extents")
			require.Equal(t, want, x.a.VM("web").NVRAM.Volume != 0, "NVRAM on a volume")
		}
		restartOnTrial := func() {
			x.c.boot()
			go x.c.Node.Prove(x.c.Healthy)
			time.Sleep(30 * time.Second)
			require.True(t, x.c.Node.ImageOnTrial())
		}
		x.a.protect("web", onVolumeWithTPM)
		x.c.cut()
		h := &x.c.host.Host
		h.Slot, h.Disks = "b", append(h.Disks, hostdisk.Disk{Name: "boot", Disk: ram.NewBytes(mediumtest.Disk(t), false)})
		restartOnTrial()
		x.c.cut()
		final(false)

		restartOnTrial()
		time.Sleep(40 * time.Second)
		x.c.cut() // with its image kept, it need not be up
		final(true)
	})
}

func TestFinalizingWaitsWhileAnEarlierImageWaitsOnAMember(t *testing.T) {
	onThree(t, func(t *testing.T, all []*machine) {
		a, c := all[0], all[2]
		c.cut()
		h := &c.host.Host
		h.Slot, h.Disks = "a", append(h.Disks, hostdisk.Disk{Name: "boot", Disk: ram.NewBytes(mediumtest.Disk(t), false)})
		c.boot()
		time.Sleep(15 * time.Second)
		require.NoError(t, member.SetLevel(t.Context(), a.Member, release.Level04))
		time.Sleep(5 * time.Second)

		require.NoError(t, c.Node.Update(mediumtest.EarlierImage(4, 20<<10)))
		time.Sleep(time.Second)
		require.ErrorIs(t, a.Finalize(t.Context()), member.ErrEarlierVersion)

		require.NoError(t, c.Node.Update(mediumtest.Image(5, 20<<10)))
		time.Sleep(time.Second)
		require.NoError(t, a.Finalize(t.Context()))
	})
}
