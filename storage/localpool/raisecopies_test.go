package localpool

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
)

// openForVM opens a volume for the VM of the same name.
func (s *server) openForVM(name string) block.Disk {
	s.t.Helper()
	holder := catalog.Holder{Kind: catalog.LocalVM, Name: name}
	d, err := s.volumes().OpenForVM(name, holder, clusterpool.Definition{})
	require.NoError(s.t, err)
	return d
}

// bootWithDelay restarts the server with disks on which each request takes some time.
func (s *server) bootWithDelay(delay time.Duration, disks ...int) {
	s.t.Helper()
	s.shutDown()
	for _, d := range s.disks {
		d.Delay = delay
	}
	s.boot(disks...)
}

// writeUntilFull writes a disk from its start, and returns the offset of the write for which there was no space.
func (s *server) writeUntilFull(d block.Disk) uint64 {
	s.t.Helper()
	for at := uint64(0); ; at += mib {
		if err := block.WriteAt(d, bytes.Repeat([]byte{1}, mib), at); err != nil {
			require.ErrorIs(s.t, err, block.ErrNoSpace)
			return at
		}
	}
}

// repeatUntilRoom repeats a write as a VM does that waits for space.
func repeatUntilRoom(ctx context.Context, d block.Disk, at uint64) {
	for errors.Is(block.WriteAt(d, bytes.Repeat([]byte{1}, mib), at), block.ErrNoSpace) {
		if !wait.Sleep(ctx, time.Second) {
			return
		}
	}
}

// startGuestInFullPool fills the pool with the volume web, whose guest then waits for space until stop is called.
func (s *server) startGuestInFullPool() (stop func()) {
	require.NoError(s.t, s.volumes().Create("web", large))
	d := s.openForVM("web")
	at := s.writeUntilFull(d)
	running, cancel := context.WithCancel(s.t.Context())
	var guest sync.WaitGroup
	guest.Go(func() { repeatUntilRoom(running, d, at) })
	return func() {
		cancel()
		guest.Wait()
		_ = d.Close() // the test is over
	}
}

func (s *server) requireTwoCopiesSoon(name string) {
	s.t.Helper()
	time.Sleep(30 * time.Minute)
	v := s.pool.Manager.State().Find("tank", name)
	first := v.Legs[slices.IndexFunc(v.Legs, func(g catalog.Leg) bool { return g.State == catalog.Current })]
	require.Equal(s.t, 2, v.Count(catalog.Current), "its current copy lies on %d disks", len(first.LUNs()))
}

func (s *server) addAsMirror(name string) {
	s.t.Helper()
	disk := clusterpool.NewLUN{Name: name, Local: true, Erase: true, Copies: 2}
	require.NoError(s.t, s.pool.Manager.AddLUN(s.t.Context(), "tank", disk))
}

// If the volume's only copy grew onto the new disk, no disk would be left for its second copy, and the loss of either
// disk would destroy the volume.
func TestVolumeThatWaitsForSpaceGetsItsSecondCopy(t *testing.T) {
	onServer(t, 2, 1, 1, func(s *server) {
		s.bootWithDelay(20*time.Millisecond, 0, 1)
		defer s.startGuestInFullPool()()

		s.addAsMirror("nvme1")
		s.requireTwoCopiesSoon("web")
	})
}

// After a power cut the guest may write before the second copy is placed, however quick the disks are.
func TestInterruptedMirroringGivesAFullVolumeItsSecondCopy(t *testing.T) {
	onServer(t, 2, 1, 1, func(s *server) {
		t := s.t
		require.NoError(t, s.volumes().Create("web", large))
		require.ErrorIs(t, s.fill("web", 1), block.ErrNoSpace)
		s.addAsMirror("nvme1")

		s.boot(0, 1)
		d := s.openForVM("web")
		defer d.Close()
		_ = block.WriteAt(d, make([]byte, 2*mib), large-2*mib) // it may lack space
		s.requireTwoCopiesSoon("web")
	})
}

// A degraded mirror needs the new disk as much. These are the steps of "node replace-boot-disk".
func TestVolumeThatWaitsForSpaceGetsItsLostCopyBack(t *testing.T) {
	onServer(t, 3, 2, 2, func(s *server) {
		s.bootWithDelay(20*time.Millisecond, 0, 1, 2)
		defer s.startGuestInFullPool()()
		m := s.pool.Manager
		lost := s.disks[1].header().LUN
		s.disks[1].Fail(block.ErrGone)
		s.await(func() bool { return m.State().Find("tank", "web").Count(catalog.Stale) == 1 })

		s.add("nvme2")
		assert.NoError(s.t, m.Replace(s.t.Context(), m.State().LUNs[lost], s.disks[2].header().LUN))
		s.requireTwoCopiesSoon("web")
	})
}
