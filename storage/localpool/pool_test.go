package localpool

import (
	"bytes"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/faulty"
	"ringo/storage/pool"
	"ringo/storage/qos"
	"ringo/storage/state"
)

func TestEitherDiskMayBeMissing(t *testing.T) {
	for left := range 2 {
		onServer(t, 2, 2, 2, func(s *server) {
			t := s.t
			s.create("web", 8*mib, 1)
			s.boot(left)
			require.Equal(t, []string{"nvme0", fmt.Sprint("serial-", 1-left)}, s.names())
			require.EqualValues(t, 1, s.mark("web", 0))
			s.mark("web", 2)

			returned := s.disks[1-left]
			before := returned.Count(block.Write).Bytes
			s.boot(0, 1)
			require.Equal(t, []string{"nvme0", "nvme1"}, s.names())
			require.EqualValues(t, 2, s.mark("web", 0))
			s.awaitWhole()
			require.Less(t, returned.Count(block.Write).Bytes-before, uint64(3*mib), "only what was written is copied")
			s.boot(1 - left)
			require.EqualValues(t, 2, s.mark("web", 0))
		})
	}
}

func TestDiskFailsAndReturnsWhileAVolumeIsOpen(t *testing.T) {
	for name, fault := range map[string]func(*drive){
		"gone":       func(d *drive) { d.Fail(block.ErrGone) },
		"bad writes": func(d *drive) { d.Fail(block.ErrMedium) },
		"hung":       func(d *drive) { d.Hold(faulty.All) },
	} {
		t.Run(name, func(t *testing.T) {
			onServer(t, 2, 2, 2, func(s *server) {
				t := s.t
				s.create("web", mib, 1)
				d, err := s.volumes().Volume("web")
				require.NoError(t, err)
				fault(s.disks[0])
				require.NoError(t, block.WriteAt(d, bytes.Repeat([]byte{2}, 4096), 0))
				require.NoError(t, d.Close())
				s.create("new", mib, 3)

				s.disks[0].Fail(nil)
				s.disks[0].Release()
				s.awaitWhole()
				s.boot(0)
				require.EqualValues(t, 2, s.mark("web", 0))
				require.EqualValues(t, 3, s.mark("new", 0))
			})
		})
	}
}

// Else its copies would have slabs that its catalog does not know.
func TestDiskWithoutTheLatestCatalogGetsNoData(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		t := s.t
		s.create("web", mib, 1)
		s.disks[1].Hold(func(r *block.Request) bool { return r.Op == block.Write && r.Offset >= catalogOffset && r.Offset < mib })
		require.NoError(t, s.volumes().ResizeKeeping("web", 10*mib))
		d, err := s.volumes().Volume("web")
		require.NoError(t, err)
		require.NoError(t, block.WriteAt(d, bytes.Repeat([]byte{2}, 10*mib), 0))
		require.NoError(t, d.Close())
		s.shutDown()
		s.disks[1].Release()
		s.boot(1)
		require.EqualValues(t, 1, s.mark("web", 0))
	})
}

func TestLossOfAnIdleDiskIsNoticed(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		s.create("web", mib, 1)
		s.disks[0].Fail(block.ErrGone)
		time.Sleep(2 * probeInterval)
		require.Equal(s.t, 1, s.pool.Manager.AvailableCopies(s.pool.Manager.State().Find("tank", "web")))
	})
}

// split lets each disk go on alone: the volume web has 10 on the first, and 11 on the second.
func (s *server) split() {
	s.create("web", mib, 1)
	for i := range 2 {
		s.boot(i)
		s.mark("web", byte(10+i))
	}
}

func TestDisksThatHaveGoneOnAlone(t *testing.T) {
	for keep := range 2 {
		onServer(t, 2, 2, 2, func(s *server) {
			t, other := s.t, s.disks[1-keep]
			s.split()
			s.shutDown()
			untouched := bytes.Clone(other.data)
			require.ErrorIs(t, s.tryBoot(0, 0, 1), state.ErrDiverged)
			require.ErrorIs(t, s.adopt("tank", true, 0, 1), state.ErrDiverged)
			require.ErrorIs(t, s.adopt("tank", false, keep), clusterpool.ErrIncomplete)
			require.NoError(t, s.adopt("tank", true, keep))
			s.boot(0, 1)
			time.Sleep(time.Minute)
			require.EqualValues(t, 10+keep, s.mark("web", 0))
			require.True(t, bytes.Equal(untouched, other.data))

			name := fmt.Sprint("nvme", 1-keep)
			require.NoError(t, s.pool.Manager.RemoveLUN(t.Context(), "tank", name))
			s.boot(0, 1)
			s.add(name)
			s.awaitWhole()
			s.boot(1 - keep)
			require.EqualValues(t, 10+keep, s.mark("web", 0))
		})
	}
}

func TestLateDiskThatHasGoneOnAloneIsNotWritten(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		s.split()
		untouched := bytes.Clone(s.disks[0].data)
		s.plug(0, 1)
		time.Sleep(time.Minute)
		require.EqualValues(s.t, 11, s.mark("web", 0))
		require.True(s.t, bytes.Equal(untouched, s.disks[0].data))
		require.ErrorIs(s.t, s.pool.Manager.Route(s.disks[0].header().LUN).Why, state.ErrDiverged)
	})
}

func TestNodeRecognizesAnOutdatedDisk(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		s.create("web", mib, 1)
		s.boot(0)
		s.mark("web", 2)
		branch := s.pool.Branch()
		require.ErrorIs(s.t, s.tryBoot(branch, 1), ErrOutdated)
		require.NoError(s.t, s.tryBoot(branch, 0))
	})
}

func TestPoolGrows(t *testing.T) {
	onServer(t, 2, 1, 1, func(s *server) {
		t := s.t
		s.create("web", mib, 1)
		before, _ := s.volumes().Space()
		s.shutDown()
		s.disks[0].load(append(s.disks[0].data, make([]byte, 8*mib)...))
		s.boot(0, 1)
		time.Sleep(time.Minute)
		after, _ := s.volumes().Space()
		require.Equal(t, before+8*mib, after)

		require.ErrorContains(t, s.pool.RaiseCopies(t.Context(), 2), "need as many disks")
		require.ErrorIs(t, s.pool.Manager.RemoveLUN(t.Context(), "tank", "nvme0"), catalog.ErrInUse)
		s.add("nvme1")
		require.NoError(t, s.pool.RaiseCopies(t.Context(), 2))
		s.awaitWhole()
		s.boot(1)
		require.EqualValues(t, 1, s.mark("web", 0))
	})
}

func TestAdoptionUnderAnotherName(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		s.create("web", mib, 1)
		require.NoError(s.t, s.adopt("old", false, 1, 0))
		require.EqualValues(s.t, 1, s.mark("web", 0))
		s.awaitWhole()
	})
}

func TestAdoptionWithoutACatalog(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		t := s.t
		s.create("web", mib, 1)
		s.shutDown()
		for _, d := range s.disks {
			clear(d.data[catalogOffset:mib])
		}
		require.ErrorIs(t, s.tryBoot(0, 0, 1), ErrNoCatalog)
		require.ErrorIs(t, s.adopt("tank", false, 0, 1), ErrNoCatalog)
		s.pool = New(s.env(), "tank")
		for _, name := range []string{"nvme0", "nvme1"} {
			require.NoError(t, s.pool.Manager.AdoptLUN(t.Context(), "tank", clusterpool.NewLUN{Name: name, Local: true}))
		}
		_, err := s.pool.Manager.Adopt(t.Context(), "tank", false)
		require.NoError(t, err)
		s.id = s.pool.ID()
		s.boot(1)
		require.EqualValues(t, 1, s.mark("web", 0))
	})
}

func TestDiskWithLargeSectorsJoins(t *testing.T) {
	onServer(t, 2, 1, 1, func(s *server) {
		s.disks[1].Disk = faulty.WithSector(s.disks[1].Disk, 4096)
		s.create("web", mib+512, 1)
		s.add("nvme1")
		require.NoError(s.t, s.pool.RaiseCopies(s.t.Context(), 2))
		s.awaitWhole()
		s.boot(1)
		require.EqualValues(s.t, 1, s.mark("web", 0))
	})
}

func TestThickVolumeIsWrittenInAFullPool(t *testing.T) {
	onServer(t, 1, 1, 1, func(s *server) {
		t := s.t
		_, err := s.volumes().Thick(t.Context(), "swap", 2*diskSize)
		require.ErrorIs(t, err, block.ErrNoSpace)
		require.Empty(t, s.volumes().Volumes())
		d, err := s.volumes().Thick(t.Context(), "swap", 8*mib)
		require.NoError(t, err)
		defer d.Close()
		require.NoError(t, s.volumes().Create("web", diskSize))
		web, err := s.volumes().Volume("web")
		require.NoError(t, err)
		defer web.Close()
		data := bytes.Repeat([]byte{1}, diskSize)
		require.ErrorIs(t, block.WriteAt(web, data, 0), block.ErrNoSpace)
		require.NoError(t, block.WriteAt(d, data[:8*mib], 0))
	})
}

// As in a plain pool, the backup of a stopped VM does not keep it from starting.
func TestVMStartsWhileItsSnapshotIsRead(t *testing.T) {
	onServer(t, 1, 1, 1, func(s *server) {
		t, vm := s.t, catalog.Holder{Kind: catalog.LocalVM, Name: "web"}
		s.create("web", mib, 1)
		c, err := s.volumes().Capture(pool.Pair{Volume: "web", Snapshot: "web@backup"})
		require.NoError(t, err)
		require.NoError(t, c.Commit())
		snapshot, err := s.volumes().Volume("web@backup")
		require.NoError(t, err)
		defer snapshot.Close()

		writer, err := s.volumes().Volume("web")
		require.NoError(t, err)
		_, err = s.volumes().OpenForVM("web", vm, clusterpool.Definition{})
		require.ErrorIs(t, err, pool.ErrInUse)
		require.NoError(t, writer.Close())

		d, err := s.volumes().OpenForVM("web", vm, clusterpool.Definition{})
		require.NoError(t, err)
		defer d.Close()
		_, err = s.volumes().OpenForVM("web", catalog.Holder{Kind: catalog.LocalVM, Name: "other"}, clusterpool.Definition{})
		require.ErrorContains(t, err, "by VM web")
		data := make([]byte, 512)
		require.NoError(t, errors.Join(block.WriteAt(d, data, 0), block.ReadAt(snapshot, data, 0)))
		require.EqualValues(t, 1, data[0])
	})
}

// The cluster's log lies in such a pool.
func TestPriorityReachesTheDisks(t *testing.T) {
	onServer(t, 2, 2, 2, func(s *server) {
		s.create("log", mib, 1)
		d, err := s.volumes().Volume("log")
		require.NoError(s.t, err)
		defer d.Close()
		var urgent atomic.Int32
		s.disks[1].Hold(func(r *block.Request) bool {
			if r.Priority {
				urgent.Add(1)
			}
			return false
		})
		for range 2 { // the second finds its region marked
			require.NoError(s.t, block.WriteAt(qos.Priority(d), make([]byte, 4096), 0))
		}
		require.EqualValues(s.t, 2, urgent.Load())
	})
}

func TestMalformedCatalogIsRefused(t *testing.T) {
	pool := map[string]*catalog.Pool{"p": {Name: "p", Copies: 1, Slab: mib}}
	for name, change := range map[string]func(*catalog.State){
		"no pool":   func(s *catalog.State) { s.Pools["p"] = nil },
		"no disk":   func(s *catalog.State) { s.LUNs[1] = nil },
		"no volume": func(s *catalog.State) { s.Volumes[1] = nil },
		"a leg without its disk": func(s *catalog.State) {
			s.Pools, s.Volumes[1] = pool, &catalog.Volume{ID: 1, Pool: "p", Legs: []catalog.Leg{{Runs: []catalog.Run{{LUN: 7}}}}}
		},
	} {
		r := &record{Catalog: catalog.New()}
		change(r.Catalog)
		text, _, err := new(encoder).encode(r)
		require.NoError(t, err)
		_, err = decode(text)
		require.ErrorContains(t, err, "inconsistent", name)
	}
}
