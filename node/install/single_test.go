package install

import (
	"bytes"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/node/nodetest"
	"ringo/node/store"
	"ringo/storage/block"
	"ringo/storage/catalog"
)

// onOneDisk runs a test on a node that is installed on sda, and has the empty disk sdb.
func onOneDisk(t *testing.T, sector uint32, test func(*server)) {
	onBlankServer(t, sector, func(s *server, i Installer, image []byte) {
		require.NoError(s.t, i.Install(v1.Install{Disk: "sda"}, image))
		s.bootFirstTime()
		test(s)
	})
}

func (s *server) hasWholeMirror() bool { return store.HasWholeMirror(s.Disks, s.Config.Node().State) }

// requireCopies checks the current copies of all volumes of main, and those of its next volume.
func (s *server) requireCopies(n int) {
	s.t.Helper()
	state := s.Pools.Manager("main").State()
	require.Equal(s.t, n, state.Pools["main"].Copies)
	for _, v := range state.VolumesOf("main") {
		require.Equal(s.t, n, v.Count(catalog.Current), v.Name)
	}
}

func TestOneDiskLacksNothing(t *testing.T) {
	onOneDisk(t, sector, func(s *server) {
		t := s.t
		s.boot(0)
		time.Sleep(time.Minute)
		require.Empty(t, s.problems())
		require.True(t, s.hasWholeMirror(), "a start waits for no second disk")
		require.True(t, s.HasSingleBootDisk())
		s.requireCopies(1)
		v, _, err := s.Pools.SlabPool("main").Find("web")
		require.NoError(t, err)
		require.NotZero(t, v.Checksums.Salt)

		swap, err := s.Pools.OpenSwap(t.Context(), "main/swap", 16*mib)
		require.NoError(t, err)
		require.NoError(t, swap.Close())

		lun := s.Pools.Manager("main").State().LUNsOf("main")[0].Name
		require.NoError(t, s.UndefinePool("main"))
		s.boot(0)
		draft, err := s.Pools.AdoptDraft("main", []string{lun}, false)
		require.NoError(t, err)
		require.NoError(t, s.DefinePool(draft))
		s.boot(0)
		s.requireHas(1)
	})
}

func TestOneDiskBecomesAMirror(t *testing.T) {
	for _, sector := range []uint32{sector, sector4Kn} {
		t.Run(fmt.Sprint(sector), func(t *testing.T) { onOneDisk(t, sector, testBecomesAMirror) })
	}
}

func testBecomesAMirror(s *server) {
	t, p := s.t, s.Pools.SlabPool("main")
	require.NoError(t, p.Create("old", mib))
	require.NoError(t, p.MoveToTrash("old"))
	require.NoError(t, p.Create("busy", 8*mib))
	busy, err := p.Volume("busy")
	require.NoError(t, err)
	swap, err := s.Pools.OpenSwap(t.Context(), "main/swap", 4*mib)
	require.NoError(t, err)
	data := bytes.Repeat([]byte("busy"), mib)
	require.NoError(t, block.WriteAt(busy, data[:2*mib], 0))

	require.ErrorContains(t, s.replace("sda", true), "in use")
	require.NoError(t, s.replace("sdb", false))
	require.NoError(t, block.WriteAt(busy, data[2*mib:], 2*mib))
	require.False(t, s.HasSingleBootDisk())
	require.NoError(t, p.Restore(p.Trash()[0].ID, "old"))
	s.awaitHealth()
	s.requireCopies(2)
	require.ErrorIs(t, s.replace("sdb", true), errBothDisks)
	require.NoError(t, busy.Close())
	require.NoError(t, swap.Close())

	survivesEitherLoss(s)
	s.boot(1)
	require.False(t, s.hasWholeMirror(), "a start waits for the other disk")
	busy, err = s.Pools.SlabPool("main").Volume("busy")
	require.NoError(t, err)
	got := make([]byte, len(data))
	require.NoError(t, block.ReadAt(busy, got, 0))
	require.True(t, bytes.Equal(data, got))
	require.NoError(t, busy.Close())
}

func TestInterruptedMirroringIsRepeated(t *testing.T) {
	onOneDisk(t, sector, func(s *server) {
		r, err := Installer{Node: s.Node}.PlanReplacement(v1.NewBootDisk{Disk: "sdb"})
		require.NoError(s.t, err)
		require.NoError(s.t, r.makeBootDisk())
		s.boot(0, 1)
		s.requireCopies(1)
		require.NoError(s.t, s.replace("sdb", false))
		s.awaitHealth()
		s.boot(1)
		s.requireHas(1)
	})
}

func TestDiskThatTakesNoSettingsIsNotMissed(t *testing.T) {
	onOneDisk(t, sector, func(s *server) {
		at, err := s.Disks.Find("sdb")
		require.NoError(s.t, err)
		s.disks[1].Fail(block.ErrGone)
		require.Error(s.t, s.Config.Store().Mirror().Join(at))
		require.Empty(s.t, s.problems())
		s.boot(0)
		require.Empty(s.t, s.problems())
	})
}

// Release 0.4 named the partition of a single disk in node.state.
func TestEarlierInstallationCannotBeMirrored(t *testing.T) {
	m := nodetest.NewMachine(t, 64*mib)
	m.AddDisk(mib)
	n, err := m.NewNode(t, "node: {name: a, state: sdb}")
	require.NoError(t, err)
	require.False(t, n.HasSingleBootDisk())
	_, err = Installer{Node: n}.PlanReplacement(v1.NewBootDisk{Disk: "sda"})
	require.ErrorIs(t, err, errNoMirror)
}

// The cluster's log writes zeros to its volume first, and relies on having that space from then on.
func TestWrittenVolumeStaysWritableInAFullPool(t *testing.T) {
	onOneDisk(t, sector4Kn, func(s *server) {
		const logSize = 31 * mib
		t := s.t
		write := func(name string, size int, value byte) (err error) {
			d, err := s.Pools.SlabPool("main").Volume(name)
			require.NoError(t, err)
			defer d.Close()
			for at := 0; at < size && err == nil; at += mib / 2 {
				err = block.WriteAt(d, bytes.Repeat([]byte{value}, mib/2), uint64(at))
			}
			return errors.Join(err, block.Sync(d))
		}
		require.NoError(t, s.Pools.SlabPool("main").Create("log", logSize))
		require.NoError(t, s.Pools.SlabPool("main").Create("guest", minDisk))
		require.NoError(t, write("log", logSize, 0))
		require.ErrorIs(t, write("guest", minDisk, 1), block.ErrNoSpace)
		time.Sleep(5 * time.Minute) // a compaction would have run
		s.boot(0)
		require.ErrorIs(t, write("guest", minDisk, 1), block.ErrNoSpace)
		require.NoError(t, write("log", logSize, 2))
	})
}

func TestOnlyThePoolIsMirrored(t *testing.T) {
	onOneDisk(t, sector, func(s *server) {
		t := s.t
		pool, err := s.Pools.Local("main").Use()
		require.NoError(t, err)
		disks, err := s.NewPoolDisks(pool, []string{"sdb"}, false)
		require.NoError(t, err)
		require.NoError(t, pool.Manager.AddLUN(t.Context(), "main", disks[0]))
		require.NoError(t, pool.RaiseCopies(t.Context(), 2))
		s.awaitHealth()
		s.requireCopies(2)

		s.boot(0, 1, 2) // the boot disk can still be mirrored
		require.NoError(t, s.replace("sdc", false))
		s.awaitHealth()
		s.boot(2, 1)
		s.requireHas(1)
	})
}
