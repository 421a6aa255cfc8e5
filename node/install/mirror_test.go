package install

import (
	"bytes"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/node/seal"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/iso9660"
	"ringo/storage/label/labeltest"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/pool"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// server is a machine that was installed on the first, or the first two, of its three disks.
type server struct {
	*node.Node
	t      *testing.T
	host   node.Host
	disks  [3]*faulty.Injector
	folder *keys.Folder
}

// onBlankServer runs a test on an adopted machine, which has its first two disks.
func onBlankServer(t *testing.T, sector uint32, test func(s *server, i Installer, image []byte)) {
	tier.Long(t)
	image := mediumtest.Stock(t)
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	k, err := f.Node("node1")
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		s := &server{t: t, host: nodetest.NewMachine(t, 64*mib).Host, folder: f}
		s.host.TPM = nodetest.NewHostTPM()
		for i := range s.disks {
			s.disks[i] = &faulty.Injector{Disk: faulty.WithSector(ram.NewBytes(make([]byte, minDisk), false), sector)}
		}
		b, err := Placeholder(nil)
		require.NoError(t, err)
		defer func() {
			require.NoError(t, s.Close())
			time.Sleep(5 * time.Minute) // timeouts run out
		}()
		require.NoError(t, s.start(b, 0, 1))
		require.NoError(t, Rename(s.Node, "node1"))
		test(s, Installer{Node: s.Node, Keys: k}, image)
	})
}

func onTwoDisks(t *testing.T, test func(*server)) {
	onBlankServer(t, sector, func(s *server, i Installer, image []byte) {
		t := s.t
		require.ErrorContains(t, i.Install(v1.Install{Disk: "sda", Mirror: "sda"}, image), "mirror: sda is on the disk sda too")
		require.NoError(t, block.WriteAt(s.disks[1], bytes.Repeat([]byte{1}, sector), 0))
		require.ErrorIs(t, i.Install(v1.Install{Disk: "sda", Mirror: "sdb"}, image), hostdisk.ErrNotEmpty)
		require.Zero(t, s.disks[0].Count(block.Write))
		single, err := layOut(image, s.disks[1], nil) // an installation of 0.4 on one disk, whose table is gone
		require.NoError(t, err)
		partition, err := single.pool.Open(s.disks[1])
		require.NoError(t, err)
		require.NoError(t, pool.Create512(partition, 0))
		require.NoError(t, i.Install(v1.Install{Disk: "sda", Mirror: "sdb", Erase: true}, image))
		require.Equal(t, []string{labeltest.LUN, labeltest.Catalog}, labeltest.Found(partition))
		s.bootFirstTime()
		test(s)
	})
}

// bootFirstTime boots the installed node, and gives it a volume.
func (s *server) bootFirstTime() {
	s.boot(0, 1)
	require.Empty(s.t, s.problems())
	require.NoError(s.t, s.Pools.SlabPool("main").Create("web", mib))
	s.change(1)
}

// start runs a bundle with some disks, which are named in their order.
func (s *server) start(b *bundle.Bundle, disks ...int) (err error) {
	if s.Node != nil {
		require.NoError(s.t, s.Close())
	}
	s.host.Disks = nil
	for i, d := range disks {
		s.host.Disks = append(s.host.Disks, hostdisk.Disk{Name: "sd" + string(rune('a'+i)), Driver: "ram", Disk: s.disks[d]})
	}
	s.Node, err = node.New(s.host)
	require.NoError(s.t, err)
	return s.Load(b)
}

func (s *server) medium(disk int) *medium.Medium {
	m, err := medium.Open(s.disks[disk])
	require.NoError(s.t, err)
	return m
}

// tryBoot does what the boot loader on the first of some disks does.
func (s *server) tryBoot(disks ...int) error {
	m := s.medium(disks[0])
	s.host.Slot, _ = m.Next()
	require.NoError(s.t, m.EndTrial())
	at, size, err := iso9660.Find(s.disks[disks[0]], "BOOT/BUNDLE")
	require.NoError(s.t, err)
	file := make([]byte, size)
	require.NoError(s.t, block.ReadAt(s.disks[disks[0]], file, at))
	s.host.Boot = seal.OpenBoot(file, s.host.TPM)
	b, err := bundle.Parse(s.host.Boot.Archive)
	if s.host.Boot.Locked != nil {
		b, err = Placeholder(nil)
	}
	require.NoError(s.t, err)
	err = s.start(b, disks...)
	go s.Prove(func() bool { return true })
	time.Sleep(time.Second)
	return err
}

func (s *server) boot(disks ...int) {
	s.t.Helper()
	require.NoError(s.t, s.tryBoot(disks...))
}

// change puts a number into the settings and into a volume.
func (s *server) change(n byte) {
	s.t.Helper()
	require.NoError(s.t, s.Editor.Change(func(t *settings.Tree) error {
		t.SetNode("site", "site"+string('0'+n))
		return nil
	}))
	nodetest.Mark(s.t, s.Node, "main/web", n)
}

func (s *server) requireHas(n byte) {
	s.t.Helper()
	require.Equal(s.t, "site"+string('0'+n), s.Config.Node().Site)
	require.Equal(s.t, n, nodetest.Mark(s.t, s.Node, "main/web", 0))
}

func (s *server) problems() string {
	var all []string
	for _, p := range s.Problems() {
		all = append(all, p.Text)
	}
	return strings.Join(all, "\n")
}

func (s *server) awaitHealth() {
	s.t.Helper()
	for end := time.Now().Add(5 * time.Minute); s.problems() != "" && time.Now().Before(end); {
		time.Sleep(time.Second)
	}
	require.Empty(s.t, s.problems())
}

func (s *server) replace(disk string, erase bool) error {
	r, err := Installer{Node: s.Node}.PlanReplacement(v1.NewBootDisk{Disk: disk, Erase: erase})
	if err == nil {
		_, err = r.Run(s.t.Context())
	}
	return err
}

func TestNodeSurvivesTheLossOfEitherDisk(t *testing.T) { onTwoDisks(t, survivesEitherLoss) }

func survivesEitherLoss(s *server) {
	for left := range byte(2) {
		s.boot(int(left))
		s.requireHas(1 + left)
		require.Contains(s.t, s.problems(), "only sda is left of the two boot disks")
		s.change(2 + left)
		s.boot(int(1-left), int(left)) // from the outdated disk
		s.requireHas(2 + left)
		s.awaitHealth()
	}

	s.disks[0].Fail(block.ErrGone)
	time.Sleep(time.Minute)
	require.Contains(s.t, s.problems(), "is left of the two boot disks")
	s.change(4)
	s.disks[0].Fail(nil)
	s.awaitHealth()
	s.boot(0)
	s.requireHas(4)
}

func TestBootDiskIsReplaced(t *testing.T) {
	onTwoDisks(t, func(s *server) {
		s.boot(0, 1, 2)
		require.ErrorContains(s.t, s.replace("sdc", false), "has both its boot disks")
		s.boot(1, 2)
		require.ErrorContains(s.t, s.replace("sda", true), "in use")
		require.NoError(s.t, s.replace("sdb", false))
		s.awaitHealth()
		require.Len(s.t, s.Pools.Manager("main").State().LUNs, 2)
		s.change(2)
		s.boot(0, 1, 2) // the old disk is back, and the firmware starts it
		s.requireHas(2)
		s.boot(2)
		s.requireHas(2)
	})
}

func TestBootDisksThatHaveGoneOnAlone(t *testing.T) {
	onTwoDisks(t, func(s *server) {
		s.boot(0)
		s.change(2)
		s.boot(1)
		for range 3 {
			s.change(4)
			s.change(3)
		}
		written := s.disks[0].Count(block.Write)
		require.ErrorContains(s.t, s.tryBoot(0, 1), "each was used while the other was missing")
		require.Contains(s.t, s.problems(), "the settings on sdb5 and sda5 differ")
		require.ErrorContains(s.t, s.replace("sda", true), "it is in the pool main")
		_, err := s.Pools.AdoptDraft("main", []string{"sdb6"}, true)
		require.NoError(s.t, err)
		time.Sleep(time.Minute)
		s.requireHas(3)
		require.Equal(s.t, written, s.disks[0].Count(block.Write))

		require.NoError(s.t, s.Pools.Manager("main").RemoveLUN(s.t.Context(), "main", "sda6"))
		require.NoError(s.t, s.replace("sda", true))
		s.awaitHealth()
		s.boot(0)
		s.requireHas(3)
	})
}

func TestUpdatesReachBothDisks(t *testing.T) {
	onTwoDisks(t, func(s *server) {
		t := s.t
		requireNext := func(slots ...string) {
			t.Helper()
			for disk, want := range slots {
				next, err := s.medium(disk).Next()
				require.NoError(t, err)
				require.Equal(t, want, next, disk)
			}
		}
		keep := func(disks ...int) {
			s.boot(disks...)
			time.Sleep(2 * node.ProofTime)
		}
		require.NoError(t, s.Update(mediumtest.Image('x', 9000)))
		requireNext("b", "b")
		s.boot(0, 1) // the trial fails
		requireNext("a", "a")
		s.boot(0, 1)

		require.NoError(t, s.Update(mediumtest.Image('b', 9000)))
		keep(0, 1)
		requireNext("b", "b")

		s.boot(0) // the second disk misses an update
		require.NoError(t, s.Update(mediumtest.Image('c', 9000)))
		keep(0, 1)
		require.True(t, s.ImageOnTrial(), "the second disk has an older image in that slot")
		requireNext("b", "b")
		s.boot(0)
		require.NoError(t, s.Update(mediumtest.Image('c', 9000)))
		keep(0)
		keep(0, 1)
		requireNext("a", "b")
		require.Contains(t, s.problems(), "start different images")

		require.NoError(t, s.Update(mediumtest.Image('d', 9000)))
		keep(1, 0)
		requireNext("b", "b")
		for slot := range slices.All(medium.Slots[:]) {
			first, _ := s.medium(0).Digest(slot)
			second, _ := s.medium(1).Digest(slot)
			require.Equal(t, first, second)
		}
		s.awaitHealth()
	})
}

func TestBootOptionsSelectNoStaleSlot(t *testing.T) {
	onTwoDisks(t, func(s *server) {
		givenUp, next := mediumtest.Image('x', 20<<10), mediumtest.Image('y', 20<<10)
		require.NoError(s.t, s.Update(givenUp))
		s.boot(0, 1) // its trial fails
		s.boot(0, 1)
		s.disks[1].Fail(block.ErrGone)
		require.NoError(s.t, s.Update(next))
		s.disks[1].Fail(nil)
		s.awaitHealth()
		require.NoError(s.t, s.SetBootOptions("smt=off"))
		if slot, _ := s.medium(1).Next(); slot == "b" {
			c, err := s.medium(1).Contents(1)
			require.NoError(s.t, err)
			require.Equal(s.t, medium.DigestOf(next), c.Digest, "sdb tries the image that was given up")
		}
	})
}

func TestRepeatedUpdateKeepsWaitingBootOptions(t *testing.T) {
	onBlankServer(t, sector, func(s *server, i Installer, image []byte) {
		require.NoError(s.t, i.Install(v1.Install{Disk: "sda"}, image))
		s.boot(0)
		require.NoError(s.t, s.SetBootOptions("smt=off"))
		next := mediumtest.Image('y', 20<<10)
		var failed atomic.Bool
		s.disks[0].Before = func(r *block.Request) error {
			if r.Op == block.Write && r.Length >= 20<<10 && r.Offset < MaxImage && failed.CompareAndSwap(false, true) {
				return block.ErrMedium
			}
			return nil
		}
		require.Error(s.t, s.Update(next))
		require.NoError(s.t, s.Update(next))
		require.Equal(s.t, "smt=off", s.NextImage().Options)
	})
}
