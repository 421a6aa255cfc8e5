package localpool

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
)

// labelledSize spans several segments of checksums, and several groups of regions.
const labelledSize = 192 * mib

// largeServer has disks on which slabs, regions and groups have their largest sizes. A VM runs on its volume v.
type largeServer struct {
	*server
	volume *clusterpool.Disk
}

func onLargeServer(t *testing.T, disks, copies int, test func(*largeServer)) {
	onServer(t, 0, 0, copies, func(small *server) {
		s := &largeServer{server: small}
		for i := range disks {
			s.disks = append(s.disks, &drive{serial: fmt.Sprint("serial-", i), Injector: &faulty.Injector{Disk: disktest.NewSparse(100 << 30)}})
		}
		for i := range copies {
			s.add(fmt.Sprint("nvme", i))
		}
		require.NoError(t, s.volumes().Create("v", 1<<30))
		s.startVM()
		defer s.stopVM()
		test(s)
	})
}

func (s *largeServer) startVM() {
	var err error
	s.volume, err = s.volumes().OpenForVM("v", catalog.Holder{Kind: catalog.LocalVM, Name: "v"}, clusterpool.Definition{})
	require.NoError(s.t, err)
}

func (s *largeServer) stopVM() { _ = s.volume.Close() }

func (s *largeServer) medium(disk int) *disktest.Sparse { return s.disks[disk].Disk.(*disktest.Sparse) }

// powerCut restarts the server and its VM with what some disks have now.
func (s *largeServer) powerCut(disks ...int) {
	synctest.Wait()
	var contents []*disktest.Sparse
	for i := range s.disks {
		contents = append(contents, s.medium(i).Clone())
	}
	s.stopVM()
	s.shutDown()
	for i, d := range s.disks {
		d.Injector = &faulty.Injector{Disk: contents[i]}
	}
	s.boot(disks...)
	s.startVM()
}

// label returns the block that begins the MiB at an offset.
func label(offset uint64) []byte {
	return bytes.Repeat(binary.LittleEndian.AppendUint64(nil, ^offset), 4096/8)
}

// writeLabels writes labelledSize bytes, and lets their marks expire.
func (s *largeServer) writeLabels() {
	data := make([]byte, mib)
	for at := uint64(0); at < labelledSize; at += mib {
		copy(data, label(at))
		require.NoError(s.t, block.WriteAt(s.volume, data, at))
	}
	require.NoError(s.t, block.Sync(s.volume))
	time.Sleep(2 * time.Minute)
}

// unreadableLabels requires that no label is wrong, and returns the offsets of those that cannot be read.
func (s *largeServer) unreadableLabels() (all []uint64) {
	data := make([]byte, 4096)
	for at := uint64(0); at < labelledSize; at += mib {
		if block.ReadAt(s.volume, data, at) != nil {
			all = append(all, at)
		} else {
			require.True(s.t, bytes.Equal(label(at), data), "the block at %d MiB is wrong", at/mib)
		}
	}
	return all
}

func (s *largeServer) awaitLegs(state catalog.LegState, n int) {
	s.t.Helper()
	s.await(func() bool { return s.pool.Manager.State().Find("tank", "v").Count(state) == n })
}

const damagedAt = 150 * mib

func TestOldDamageOfADegradedMirrorOutlastsPowerCuts(t *testing.T) {
	onLargeServer(t, 2, 2, func(s *largeServer) {
		s.disks[1].Fail(block.ErrGone)
		s.writeLabels()
		require.Equal(s.t, 1, s.medium(0).Flip(label(damagedAt)))
		for range 2 {
			require.NoError(s.t, block.WriteAt(s.volume, label(0), 0))
			s.powerCut(0)
			require.Equal(s.t, []uint64{damagedAt}, s.unreadableLabels())
		}
		s.stopVM()
		s.startVM()
		s.powerCut(0)
		require.Equal(s.t, []uint64{damagedAt}, s.unreadableLabels())
	})
}

func TestDamageBesideAFailedWriteIsStillFound(t *testing.T) {
	for name, afterwards := range map[string]func(*largeServer){
		"at once":          func(*largeServer) {},
		"after the repair": func(*largeServer) { time.Sleep(2 * time.Minute) },
		"after a VM's start": func(s *largeServer) {
			s.stopVM()
			s.startVM()
		},
	} {
		t.Run(name, func(t *testing.T) {
			onLargeServer(t, 1, 1, func(s *largeServer) {
				s.writeLabels()
				require.Equal(s.t, 1, s.medium(0).Flip(label(damagedAt)))
				beside := func() error { return block.WriteAt(s.volume, label(1), damagedAt+4096) }
				require.NoError(s.t, beside())
				s.disks[0].Fail(block.ErrNoSpace)
				require.ErrorIs(s.t, beside(), block.ErrNoSpace)
				s.disks[0].Fail(nil)
				afterwards(s)
				require.Equal(s.t, []uint64{damagedAt}, s.unreadableLabels())
			})
		})
	}
}

func TestDiskThatHasMissedARebuildIsAWholeCopy(t *testing.T) {
	onLargeServer(t, 3, 2, func(s *largeServer) {
		s.writeLabels()
		s.disks[1].Fail(block.ErrGone)
		s.awaitLegs(catalog.Stale, 1)
		s.add("nvme2")
		m := s.pool.Manager
		old, err := m.FindLUN("tank", "nvme0")
		require.NoError(s.t, err)
		next, err := m.FindLUN("tank", "nvme2")
		require.NoError(s.t, err)
		require.NoError(s.t, m.Replace(s.t.Context(), old, next.ID))
		s.awaitLegs(catalog.Current, 2)

		s.disks[1].Fail(nil)
		s.await(func() bool { return m.State().LUNs[old.ID] == nil })
		s.disks[2].Fail(block.ErrGone)
		s.awaitLegs(catalog.Current, 1)
		require.Empty(s.t, s.unreadableLabels())
		require.NoError(s.t, block.WriteAt(s.volume, label(damagedAt), damagedAt))
		s.powerCut(1)
		require.Empty(s.t, s.unreadableLabels())
	})
}
