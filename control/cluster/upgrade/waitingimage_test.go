package upgrade

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
	"ringo/node/nodetest"
	"ringo/node/storage/hostdisk"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/ram"
)

// The user has begun to go back, and has thought better of it. Release 0.4 would open the final node.state, drop the
// VMs' IDs from it, and not find their snapshots. So the upgrade must not be final while the next boot takes that release.
func TestNoEarlierImageWaitsOnceTheUpgradeIsFinal(t *testing.T) {
	disk := ram.NewBytes(mediumtest.Disk(t), false)
	synctest.Test(t, func(t *testing.T) {
		boot, err := medium.Open(disk)
		require.NoError(t, err)
		require.NoError(t, boot.Write(0, mediumtest.Image(1, 20<<10)))
		m := nodetest.NewMachine(t, 64<<20)
		m.Host.Slot = "a"
		m.Host.Disks = append(m.Host.Disks, hostdisk.Disk{Name: "sdb", Disk: disk})
		n, err := m.NewNode(t, "node: {state: sda}\n")
		require.NoError(t, err)
		defer n.Close()
		require.NoError(t, n.SetLevel(release.Level04))
		n.Prove(func() bool { return true })
		require.NoError(t, n.Update(mediumtest.EarlierImage(4, 20<<10)))

		finalizer := &Finalizer{Node: n}
		_, err = finalizer.Finalize(t.Context(), false)
		require.ErrorContains(t, err, "next boot takes an earlier release")
		require.Equal(t, release.Level04, n.Level())

		require.NoError(t, n.Update(mediumtest.Image(1, 20<<10)))
		_, err = finalizer.Finalize(t.Context(), false)
		require.NoError(t, err)
		require.ErrorIs(t, n.Update(mediumtest.EarlierImage(4, 20<<10)), medium.ErrEarlierImage)
		require.False(t, n.EarlierImageWaits())
	})
}
