package localpool

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/mirror"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/crypt/poolkey"
	"ringo/storage/disktest"
)

// Release 0.4 (6a4c0055) wrote these files, which never change. A test of that release made the pool tank with two
// copies on the two disks of onServer, wrote the volumes below, closed the pool, and saved one disk after the other.
var (
	//go:embed testdata/mirror-6a4c0055.disks.gz
	mirrorDisks []byte
	//go:embed testdata/encrypted-6a4c0055.disks.gz
	encryptedDisks []byte
	// poolSecrets is what the node stored for the encrypted pool's unlock method boot-disk.
	//
	//go:embed testdata/pool-secrets-6a4c0055.json
	poolSecrets []byte
)

const (
	goldenRecoveryKey = "ECBCB6P-QY0NWKD-5YMHVRG-F6H3Q1E-CJ17C1W-VY8080H-R5G1E6H-MM1599K"
	goldenPassphrase  = "correct horse battery"
)

// goldenVolume is a volume of 1 MiB. Its first and its last block are each filled with one byte, and the rest is zero.
type goldenVolume struct{ first, last byte }

type goldenPool struct {
	disks   []byte
	sum     string
	id      string // as in ringo.yaml
	volumes map[string]goldenVolume
}

var (
	// goldenMirror has a volume with a snapshot, and a template with a linked clone. The volume "deleted" is in its
	// trash.
	goldenMirror = goldenPool{
		disks:   mirrorDisks,
		sum:     "187d15fa1e42c0d9faa2cf4fb87df40c2af27924dcc3962824b40cfed43248fc",
		id:      "f0dbccfd8d4c555a54807de5",
		volumes: map[string]goldenVolume{"web": {3, 2}, "web@s": {1, 2}, "template": {4, 5}, "clone": {4, 6}},
	}
	// goldenEncrypted has the unlock methods boot-disk and passphrase.
	goldenEncrypted = goldenPool{
		disks:   encryptedDisks,
		sum:     "b05db41e7261778e8e3db46530b44d3ce85543e2a8068deed7c94525e0e2cf64",
		id:      "11250a188d11b975bef2c53d",
		volumes: map[string]goldenVolume{"web": {3, 2}, "web@s": {1, 2}},
	}
)

// run runs a test on a fake clock, on a server that has the pool's disks and has not booted yet.
func (g goldenPool) run(t *testing.T, test func(*server)) {
	content := disktest.Unpack(t, g.disks, g.sum)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Hour) // the files were written by then
		s := &server{t: t, id: g.id}
		for data := range slices.Chunk(content, diskSize) {
			d := &drive{serial: fmt.Sprint("serial-", len(s.disks))}
			d.load(data)
			s.disks = append(s.disks, d)
		}
		defer func() {
			s.shutDown()
			time.Sleep(5 * time.Minute) // timeouts run out
		}()
		test(s)
	})
}

func (s *server) readAll(name string) ([]byte, error) {
	d, err := s.volumes().OpenReadOnly(name)
	if err != nil {
		return nil, err
	}
	data := make([]byte, d.Info().Size)
	return data, errors.Join(block.ReadAt(d, data, 0), d.Close())
}

// expect compares every byte of some volumes.
func (s *server) expect(volumes map[string]goldenVolume) {
	s.t.Helper()
	for name, v := range volumes {
		want := slices.Concat(filledBlock(v.first), make([]byte, mib-2*block4K), filledBlock(v.last))
		got, err := s.readAll(name)
		require.NoError(s.t, err, name)
		require.True(s.t, bytes.Equal(want, got), "%s has another content", name)
	}
}

// awaitRoutes waits until the pool can use all its disks. Until then, a reader goes on without the missing copies.
func (s *server) awaitRoutes() {
	m := s.pool.Manager
	for id := range m.State().LUNs {
		s.await(func() bool { return m.Route(id).Ready })
	}
}

func filledBlock(fill byte) []byte { return bytes.Repeat([]byte{fill}, block4K) }

// find returns the disk's block that is filled with a byte, or nil.
func (d *drive) find(fill byte) []byte {
	want := filledBlock(fill)
	for b := range slices.Chunk(d.data, block4K) {
		if bytes.Equal(b, want) {
			return b
		}
	}
	return nil
}

func TestPoolOfRelease6a4c0055OpensFromEitherDisk(t *testing.T) {
	for disk := range 2 {
		goldenMirror.run(t, func(s *server) {
			s.boot(disk)
			require.Equal(s.t, []string{"nvme0", fmt.Sprint("serial-", 1-disk)}, s.names())
			s.expect(goldenMirror.volumes)
		})
	}
}

func TestPoolOfRelease6a4c0055GoesOn(t *testing.T) {
	goldenMirror.run(t, func(s *server) {
		t := s.t
		s.boot(0, 1)
		var names []string
		for _, v := range s.volumes().Volumes() {
			names = append(names, v.Name)
		}
		require.ElementsMatch(t, []string{"web", "web@s", "template", "clone"}, names)
		require.Equal(t, []string{"tank/clone"}, s.volumes().LinkedClones("template"))
		s.expect(goldenMirror.volumes)
		trash := s.volumes().Trash()
		require.Len(t, trash, 1)
		require.Equal(t, "deleted", trash[0].Name)
		require.NoError(t, s.volumes().Restore(trash[0].ID, "restored"))

		// The second disk misses some writes, catches up, and then has to serve them alone.
		s.boot(0)
		s.mark("web", 8)
		s.mark("clone", 9)
		s.boot(0, 1)
		s.awaitWhole()
		s.boot(1)
		s.expect(map[string]goldenVolume{"web": {8, 2}, "web@s": {1, 2}, "template": {4, 5}, "clone": {9, 6}, "restored": {7, 0}})
	})
}

func TestChecksumsOfRelease6a4c0055RepairDamage(t *testing.T) {
	goldenMirror.run(t, func(s *server) {
		t := s.t
		// Each disk has one bad block of web, so neither copy is right as a whole.
		s.disks[0].find(3)[100] ^= 4
		s.disks[1].find(2)[100] ^= 4
		s.boot(0, 1)
		s.awaitRoutes()
		s.expect(goldenMirror.volumes)

		require.NoError(t, s.pool.Manager.StartScrub(t.Context(), "tank"))
		s.await(func() bool {
			state := s.pool.Manager.State()
			return !slices.ContainsFunc(state.VolumesOf("tank"), state.Pools["tank"].AwaitsScrub)
		})
		s.awaitWhole()
		s.shutDown()
		require.NotNil(t, s.disks[0].find(3), "the first disk is repaired")
		require.NotNil(t, s.disks[1].find(2), "the second disk is repaired")
	})
}

func TestChecksumsOfRelease6a4c0055RefuseDamageToAllCopies(t *testing.T) {
	goldenMirror.run(t, func(s *server) {
		for _, d := range s.disks {
			d.find(3)[100] ^= 4
		}
		s.boot(0, 1)
		_, err := s.readAll("web")
		require.ErrorIs(s.t, err, mirror.ErrChecksum)
		s.expect(map[string]goldenVolume{"web@s": {1, 2}})
	})
}

func TestEncryptedPoolOfRelease6a4c0055Unlocks(t *testing.T) {
	for method, secret := range map[string]string{"recovery key": goldenRecoveryKey, "passphrase": goldenPassphrase, "boot disk": ""} {
		t.Run(method, func(t *testing.T) {
			goldenEncrypted.run(t, func(s *server) {
				t := s.t
				store := &pooltest.KeyStore{}
				s.vault = unlock.NewVault(store)
				if secret == "" {
					require.NoError(t, store.SetPoolSecrets(poolSecrets))
				}
				s.boot(0, 1)
				var kinds []catalog.UnlockKind
				for _, m := range s.pool.Manager.State().Pools["tank"].Encryption.Methods {
					kinds = append(kinds, m.Kind)
				}
				require.Equal(t, []catalog.UnlockKind{catalog.BootDisk, catalog.Passphrase}, kinds)
				if secret != "" {
					_, err := s.readAll("web")
					require.ErrorIs(t, err, clusterpool.ErrLocked)
					require.NoError(t, s.pool.Manager.Unlock("tank", secret))
				}
				s.expect(goldenEncrypted.volumes)
				s.mark("web", 8)
				require.NoError(t, s.pool.Manager.Keys().Sync())

				// The node has stored the key by now, so the next boot needs no secret.
				s.boot(1)
				s.expect(map[string]goldenVolume{"web": {8, 2}, "web@s": {1, 2}})
				for _, fill := range []byte{1, 2, 3, 8} {
					require.Nil(t, s.disks[1].find(fill), "the disk has plaintext")
				}
			})
		})
	}
}

func TestEncryptedPoolOfRelease6a4c0055RefusesAnotherKey(t *testing.T) {
	goldenEncrypted.run(t, func(s *server) {
		s.boot(0, 1)
		require.ErrorIs(s.t, s.pool.Manager.Unlock("tank", poolkey.NewRecoveryKey()), poolkey.ErrWrong)
		require.True(s.t, s.pool.Manager.Locked("tank"))
	})
}
