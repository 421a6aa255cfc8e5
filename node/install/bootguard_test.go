package install

import (
	"encoding/base64"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/node/errdefs"
	"ringo/node/seal"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/medium/mediumtest"
)

// requireBootPartitionsAreTaken tries each use of the stock image's four partitions on sda.
func (s *server) requireBootPartitionsAreTaken() {
	for i := 1; i <= 4; i++ {
		name := fmt.Sprint("sda", i)
		_, forGuest := s.Disks.OpenForGuest(name, hostdisk.VMUser("web"), true)
		_, forSwap := s.Disks.OpenForSwap(name)
		_, forPool := s.NewPoolDisks(nil, []string{name}, true)
		_, _, forCluster := s.Disks.OpenLUN(name, 0, "pool shared")
		for _, err := range []error{forGuest, forSwap, forPool, forCluster, s.WipeDisk(name)} {
			require.ErrorIs(s.t, err, errdefs.ErrInUse, name)
			require.ErrorContains(s.t, err, "boot medium", name)
		}
		require.Equal(s.t, hostdisk.BootUser, s.Devices()[i].User, name)
	}
}

func TestNobodyGetsTheBootPartitions(t *testing.T) {
	onBlankServer(t, sector, func(s *server, i Installer, image []byte) {
		require.NoError(s.t, i.Install(v1.Install{Disk: "sda"}, image))
		s.requireBootPartitionsAreTaken() // before the restart too
		s.boot(0, 1)
		s.requireBootPartitionsAreTaken()
	})
}

// A guest can write slots to its disk, but not the node's bundle.
func TestSlotsOfAnEarlierGuestAreNoBootDisk(t *testing.T) {
	forged := mediumtest.Disk(t)
	onTwoDisks(t, func(s *server) {
		require.NoError(s.t, block.WriteAt(s.disks[2], forged, 0))
		s.boot(0, 1, 2)
		written := s.disks[2].Count(block.Write)
		require.NoError(s.t, s.Update(mediumtest.Image('b', 9000)))
		require.Equal(s.t, written, s.disks[2].Count(block.Write))
	})
}

func TestFormerBootDiskLosesItsSecretsWhenItIsWiped(t *testing.T) {
	onTwoDisks(t, func(s *server) {
		const audited = "changed-by-an-administrator"
		s.Audit.Record(v1.AuditEntry{Action: audited})
		s.Audit.Flush()
		s.boot(1, 2)
		require.NoError(s.t, s.replace("sdb", false))
		s.awaitHealth()
		for _, step := range []byte{2, 3} { // without the new disk, so that the old one has diverged
			s.boot(0)
			s.change(step)
		}
		s.boot(1, 2)
		s.change(4)
		s.change(5)
		s.change(6)
		_ = s.tryBoot(1, 2, 0) // it reports the old disk
		require.NoError(s.t, s.WipeDisk("sdc"))
		require.Empty(s.t, s.found(0, "PRIVATE KEY", "site: site", audited))
		d, err := s.Disks.OpenForGuest("sdc", hostdisk.VMUser("web"), false)
		require.NoError(s.t, err)
		require.NoError(s.t, d.Close())
	})
}

// A node cannot wipe the only disk that it boots from, so the operator boots the stock image for that.
func TestWipedBootDiskGivesAGuestNoSecret(t *testing.T) {
	onBlankServer(t, sector, func(s *server, i Installer, image []byte) {
		placeholder := s.Config.Bundle()
		require.NoError(s.t, i.Install(v1.Install{Disk: "sda"}, image))
		s.bootFirstTime()
		s.host.Slot, s.host.Boot = "", seal.Boot{}
		require.NoError(s.t, s.start(placeholder, 0))
		require.NoError(s.t, s.WipeDisk("sda"))
		d, err := s.Disks.OpenForGuest("sda", hostdisk.VMUser("web"), true)
		require.NoError(s.t, err)
		require.NoError(s.t, d.Close())
		require.Empty(s.t, s.found(0, base64.StdEncoding.EncodeToString(i.Keys.Secret), "PRIVATE KEY"))
	})
}

func TestFailedReadGivesNobodyTheBootPartition(t *testing.T) {
	onBlankServer(t, sector, func(s *server, i Installer, image []byte) {
		require.NoError(s.t, i.Install(v1.Install{Disk: "sda"}, image))
		var failNext atomic.Bool
		s.disks[0].Before = func(r *block.Request) error {
			if r.Op == block.Read && r.Offset == 0 && failNext.CompareAndSwap(true, false) {
				return block.ErrMedium
			}
			return nil
		}
		s.boot(0)
		at, err := s.Disks.Find("sda3")
		require.NoError(s.t, err)
		failNext.Store(true)
		d, err := s.Disks.Open(at, hostdisk.SwapUser, false)
		if err == nil {
			require.NoError(s.t, d.Close())
		}
		require.Error(s.t, err, "swap has got the slots and the bundle")
	})
}
