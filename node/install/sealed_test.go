package install

import (
	"bytes"
	"encoding/base64"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/nodetest"
	"ringo/node/seal"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
)

func onSealedDisks(t *testing.T, test func(*server)) {
	onBlankServer(t, sector, func(s *server, i Installer, image []byte) {
		require.NoError(s.t, i.Install(v1.Install{Disk: "sda", Mirror: "sdb", TPM: true}, image))
		s.bootFirstTime()
		test(s)
	})
}

// found returns those of some texts that are on a disk.
func (s *server) found(disk int, texts ...string) (all []string) {
	content := make([]byte, minDisk)
	require.NoError(s.t, block.ReadAt(s.disks[disk], content, 0))
	for _, text := range texts {
		if bytes.Contains(content, []byte(text)) {
			all = append(all, text)
		}
	}
	return all
}

// unlock does what ringoctl node adopt does with a locked node.
func (s *server) unlock(allowClear bool) error {
	require.Error(s.t, s.host.Boot.Locked)
	key, err := s.folder.Decrypt(s.host.Boot.Sealed.Recovery)
	require.NoError(s.t, err)
	return s.Reseal(key, allowClear)
}

func TestSealedDiskHasNoSecret(t *testing.T) {
	for _, size := range []uint32{sector, sector4Kn} {
		onBlankServer(t, size, func(s *server, i Installer, image []byte) {
			const inVolume = "a guest's own secret"
			secrets := []string{base64.StdEncoding.EncodeToString(i.Keys.Secret), "PRIVATE KEY", "site: site1", "changed-by-an-administrator"}
			use := func() {
				s.bootFirstTime()
				s.Audit.Record(v1.AuditEntry{Action: secrets[3]})
				s.Audit.Flush()
			}
			placeholder := s.Config.Bundle()
			require.NoError(s.t, i.Install(v1.Install{Disk: "sda"}, bytes.Clone(image)))
			use()
			require.Equal(s.t, secrets, s.found(0, secrets...), "the search finds them on a disk that is not sealed")

			s.host.Slot, s.host.Boot = "", seal.Boot{}
			require.NoError(s.t, s.start(placeholder, 0, 1))
			require.NoError(s.t, Rename(s.Node, "node1"))
			i.Node = s.Node
			require.NoError(s.t, i.Install(v1.Install{Disk: "sda", TPM: true, Erase: true}, image))
			use()
			volume, err := s.Pools.SlabPool("main").Volume("web")
			require.NoError(s.t, err)
			require.NoError(s.t, block.WriteAt(volume, bytes.Repeat([]byte(inVolume), 1024), 600<<10))
			require.NoError(s.t, volume.Close())
			s.boot(0)
			s.requireHas(1)
			require.Empty(s.t, s.found(0, append(secrets, inVolume, string(s.SealKey()[:]))...))
		})
	}
}

func TestSealedNodeSurvivesTheLossOfEitherDisk(t *testing.T) { onSealedDisks(t, survivesEitherLoss) }

func TestSealedBootDiskIsReplaced(t *testing.T) {
	onSealedDisks(t, func(s *server) {
		s.boot(1, 2)
		require.NoError(s.t, s.replace("sdb", false))
		s.awaitHealth()
		s.change(2)
		s.boot(2)
		s.requireHas(2)
		require.Empty(s.t, s.found(2, "site: site2", "PRIVATE KEY"))
	})
}

func TestChangeOfTheBoard(t *testing.T) {
	onSealedDisks(t, func(s *server) {
		s.host.TPM = nodetest.NewHostTPM()
		s.boot(0) // the second disk misses the new key
		for _, name := range []string{"sda", "sda3", "sda5", "sda6"} {
			_, err := s.Disks.OpenForGuest(name, hostdisk.VMUser("web"), false)
			require.ErrorIs(s.t, err, errdefs.ErrInUse, name)
		}
		require.ErrorIs(s.t, s.Reseal(make([]byte, 32), true), seal.ErrWrongKey)
		require.NoError(s.t, s.unlock(false))
		s.boot(0, 1)
		s.requireHas(1)
		s.awaitHealth()
		s.boot(1)
		s.requireHas(1)
	})
}

func TestNewBoardWithoutATPM(t *testing.T) {
	onSealedDisks(t, func(s *server) {
		s.host.TPM = nil
		s.boot(0, 1)
		require.ErrorIs(s.t, s.unlock(false), seal.ErrNoTPM)
		require.NoError(s.t, s.unlock(true))
		s.boot(1, 0)
		s.requireHas(1)
		require.Contains(s.t, s.problems(), "has its key in plaintext")

		s.host.TPM = nodetest.NewHostTPM()
		s.boot(0, 1)
		require.Empty(s.t, s.problems())
		for disk := range 2 {
			require.Empty(s.t, s.found(disk, string(s.SealKey()[:])))
		}
		s.boot(1, 0)
		s.requireHas(1)
	})
}

func TestSealingIsRefusedBeforeAnyWrite(t *testing.T) {
	onBlankServer(t, sector, func(s *server, i Installer, image []byte) {
		q := v1.Install{Disk: "sda", TPM: true}
		earlier := bytes.Replace(image, []byte("RINGOOPT"), []byte("aaaaaaaa"), 1)
		require.ErrorIs(s.t, i.Install(q, earlier), medium.ErrEarlierImage)
		s.host.TPM = nil
		require.NoError(s.t, s.start(s.Config.Bundle(), 0))
		i.Node = s.Node
		_, err := i.Plan(q)
		require.ErrorIs(s.t, err, seal.ErrNoTPM)
		require.ErrorIs(s.t, i.Install(q, image), seal.ErrNoTPM)
		require.Zero(s.t, s.disks[0].Count(block.Write))
	})
}

func TestSealedNodeTakesNoImageThatCannotUnsealIt(t *testing.T) {
	onSealedDisks(t, func(s *server) {
		require.ErrorIs(s.t, s.Update(mediumtest.EarlierImage('x', 20<<10)), medium.ErrEarlierImage)
		require.NoError(s.t, s.Update(mediumtest.Image('x', 20<<10)))
		s.boot(0, 1)
		s.requireHas(1)
	})
}

func TestSealedDiskOfAnotherNodeIsWipedAsAWhole(t *testing.T) {
	onSealedDisks(t, func(s *server) {
		placeholder, err := Placeholder(nil)
		require.NoError(s.t, err)
		s.host.Slot, s.host.Boot = "", seal.Boot{}
		require.NoError(s.t, s.start(placeholder, 0))
		_, err = s.Disks.OpenForGuest("sda", hostdisk.VMUser("web"), false)
		require.ErrorContains(s.t, err, "sealed data")
		require.ErrorContains(s.t, s.WipeDisk("sda6"), "it is sealed")
		require.NoError(s.t, s.WipeDisk("sda"))
		d, err := s.Disks.OpenForGuest("sda", hostdisk.VMUser("web"), false)
		require.NoError(s.t, err)
		require.NoError(s.t, d.Close())
	})
}

// failWrites makes a disk read-only, as a worn SSD is.
func (s *server) failWrites(disk int) {
	s.disks[disk].Before = func(r *block.Request) error {
		if r.Op == block.Write {
			return block.ErrMedium
		}
		return nil
	}
}

func TestLockedNodeKeepsItsBootDisk(t *testing.T) {
	onSealedDisks(t, func(s *server) {
		s.host.TPM = nodetest.NewHostTPM()
		s.boot(0)
		_, err := s.NewPoolDisks(nil, []string{"sda6"}, true)
		assert.Error(s.t, err, "a new pool may erase the sealed one")
		assert.Error(s.t, s.WipeDisk("sda"), "the disk that the node has booted from is wiped")
	})
}

func TestUnlockSurvivesAReadOnlyHalfOfTheMirror(t *testing.T) {
	onSealedDisks(t, func(s *server) {
		s.host.TPM = nodetest.NewHostTPM()
		s.boot(0, 1)
		s.failWrites(0)
		_ = s.unlock(false)
		_ = s.tryBoot(1)
		require.NoError(s.t, s.host.Boot.Locked, "the healthy disk has not got the key")
	})
}

func TestReturningDiskLosesItsKeyInPlaintext(t *testing.T) {
	onSealedDisks(t, func(s *server) {
		s.host.TPM = nil
		s.boot(0, 1)
		require.NoError(s.t, s.unlock(true))
		s.host.TPM = nodetest.NewHostTPM()
		s.disks[1].Fail(block.ErrGone)
		_ = s.tryBoot(0, 1)
		s.disks[1].Fail(nil)
		time.Sleep(2 * node.ProofTime)
		s.awaitHealth()
		require.False(s.t, s.IsKeyInClear())
		require.Zero(s.t, len(s.found(1, string(s.SealKey()[:]))), "the node says that it is sealed, and sdb has the key in plaintext")
	})
}
