package xhci

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/scsi/scsitest"
	"ringo/drivers/usb"
	"ringo/drivers/usb/registry"
	"ringo/drivers/usb/storage"
	"ringo/storage/block"
)

// booted is a machine after its start.
type booted struct {
	*model
	*user
	disks    []*storage.Disk
	took     time.Duration // the wait for them
	unused   chan error
	registry registry.Registry
}

// boot runs a test on a controller whose ports have these devices, and power from the firmware.
func boot(t *testing.T, devices func() []*toy, test func(b *booted)) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(func(m *model) { copy(m.toys[:], devices()) })
		for i := range modelPorts {
			m.regs[m.portsc(i)] = portPP
			m.connect(i)
		}
		c, err := Open(m.device)
		require.NoError(t, err)
		b, set, start := &booted{model: m, user: &user{end: make(chan error, 1)}, unused: make(chan error, 16)}, storage.NewSet(), time.Now()
		drive := func(d *usb.Device) error {
			if !storage.Match(d) {
				d.Ready()
				return b.drive(d)
			}
			return set.Drive(d, func(_ int, unused error) {
				if unused != nil {
					b.unused <- unused
				}
			})
		}
		host := b.registry.Wrap("0000:00:03.0", usb.Host{Drive: drive, Problem: b.problem, Settled: set.Settled}, set.DisksOf)
		go func() { b.end <- usb.Serve(c, host) }()
		b.disks = set.Disks()
		b.took = time.Since(start)
		test(b)
		c.fail(usb.ErrGone)
		<-b.end
		c.Close()
		require.Zero(t, m.machine.Mem.Blocks())
		m.machine.Close()
	})
}

// oneStick boots with one.
func oneStick(t *testing.T, test func(b *booted, d *storage.Disk, s *stick, u *scsitest.Unit)) {
	u := scsitest.NewDisk(512, 1<<20)
	u.Removable = true
	s := newStick(usb.High, u)
	boot(t, func() []*toy { return []*toy{s} }, func(b *booted) {
		require.Len(t, b.disks, 1)
		test(b, b.disks[0], s.stick, u)
	})
}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(n >> 9)}).Read(b)
	return b
}

// roundTrip writes n bytes in odd pieces, finds them on the unit, and reads them back.
func roundTrip(t *testing.T, d block.Disk, u *scsitest.Unit, lba uint64, n int) {
	t.Helper()
	in, out, offset := noise(n), make([]byte, n), lba*uint64(u.Sector)
	require.NoError(t, block.Do(d, &block.Request{Op: block.Write, Offset: offset, Length: uint64(n), Pieces: [][]byte{in[:7], nil, in[7:]}}))
	require.True(t, bytes.Equal(in, u.Contents(lba, uint64(n/u.Sector))))
	require.NoError(t, block.Do(d, &block.Request{Op: block.Read, Offset: offset, Length: uint64(n), Pieces: [][]byte{out[:n-9], out[n-9:]}}))
	require.True(t, bytes.Equal(in, out))
}

func TestSticksAndKeyboard(t *testing.T) {
	units := []*scsitest.Unit{scsitest.NewDisk(512, 1<<20), scsitest.NewDisk(4096, 1<<16), scsitest.NewDisk(512, 1<<33)}
	keyboard := newKeyboard(usb.Low)
	inner := newSuperHub(nil, newStick(usb.Super, units[2]))
	inner.status[1] |= 6 << 5
	boot(t, func() []*toy {
		return []*toy{newHub(usb.High, keyboard, newStick(usb.High, units[0])), newStick(usb.Super, units[1]), newSuperHub(inner)}
	}, func(b *booted) {
		require.Len(t, b.disks, 3)
		require.Equal(t, block.Info{Size: 1 << 29, Sector: 512, Physical: 512, Queues: 1, Cache: true, Model: "FAKE DISK", Serial: "Keys"}, b.disks[0].Info())
		for i, d := range b.disks {
			require.Equal(t, []string{"1.2", "2", "3.1.2"}[i], d.Port)
			u := units[i]
			require.Equal(t, u.Sectors*uint64(u.Sector), d.Info().Size)
			for round := range 24 { // the rings come around, also within a chain
				roundTrip(t, d, u, u.Sectors-1000, []int{4096, 68 << 10, 132 << 10}[round%3])
			}
			require.Equal(t, i == 2, u.Count[0x8a] > 0, "16-byte commands beyond 2 TiB only")
			require.Equal(t, i == 2, u.Count[0x9e] > 0)
			require.Zero(t, u.VPDs)
			require.True(t, u.Dirty)
			require.NoError(t, d.Close())
			require.False(t, u.Dirty)
			require.ErrorIs(t, block.ReadAt(d, make([]byte, 4096), 0), block.ErrGone)
		}
		require.Equal(t, 1, inner.depth)
		require.Zero(t, inner.status[1]>>16, "all changes are cleared")
		b.stir(func() { keyboard.reports = [][]byte{keyA, none} })
		require.Equal(t, "a", b.user.take())
		require.Empty(t, b.problems)
	})
}

func TestStartWithoutSticks(t *testing.T) {
	boot(t, func() []*toy { return nil }, func(b *booted) {
		require.Zero(t, b.took)
	})
	boot(t, func() []*toy { return []*toy{newKeyboard(usb.Low)} }, func(b *booted) { require.Less(t, b.took, 250*time.Millisecond) })
	silent := newKeyboard(usb.Low)
	silent.silent = true
	boot(t, func() []*toy { return []*toy{silent} }, func(b *booted) { require.Equal(t, 5*time.Second, b.took) })
}

func TestOddUnits(t *testing.T) {
	var slow, cd, empty, locked, never *scsitest.Unit
	for _, u := range []**scsitest.Unit{&slow, &cd, &empty, &locked, &never} {
		*u = scsitest.NewDisk(512, 1000)
	}
	cd.Type, empty.NoMedium, locked.Protected = 5, true, true
	slow.NoCaching, slow.Stopped, slow.Rejects = true, true, []byte{0x35, 0x88, 0x8a, 0x9e}
	boot(t, func() []*toy {
		slow.ReadyAt, never.ReadyAt = time.Now().Add(8*time.Second), time.Now().Add(time.Hour)
		first := newStick(usb.High, slow)
		first.stick.residue = 5
		return []*toy{first, newStick(usb.High, cd, empty, locked), newStick(usb.High, never)}
	}, func(b *booted) {
		require.Len(t, b.disks, 2)
		require.LessOrEqual(t, b.took, 35*time.Second)
		roundTrip(t, b.disks[0], slow, 5, 1024)
		require.NoError(t, block.Do(b.disks[0], &block.Request{Op: block.Write, Length: 512, Pieces: [][]byte{noise(512)}, FUA: true}))
		require.Equal(t, "Keys-lun2", b.disks[1].Info().Serial)
		require.True(t, b.disks[1].Info().ReadOnly)
		require.Regexp(t, "LUN 0: not a disk.*LUN 1: .*no medium", <-b.unused)
		require.ErrorContains(t, <-b.unused, "sense key 2, code 04/01")
	})
}

func TestTransportFaults(t *testing.T) {
	for _, c := range []struct {
		faults     []fault
		portResets int
	}{
		{[]fault{stallsStatus, emptyPacket}, 0}, {[]fault{healthy, skipsData, shortData}, 0},
		{[]fault{phaseError, healthy, wrongTag}, 2}, {[]fault{hangs, hangs}, 2}, {[]fault{hangsHard}, 1},
		{[]fault{wrongTag, wrongTag, healthy, wrongTag, wrongTag}, 4},
	} {
		t.Run(fmt.Sprint(c.faults), func(t *testing.T) {
			oneStick(t, func(b *booted, d *storage.Disk, s *stick, u *scsitest.Unit) {
				b.stir(func() { s.faults = c.faults })
				roundTrip(t, d, u, 3, 100<<10)
				require.Empty(t, s.faults)
				require.Zero(t, s.resets)
				require.Equal(t, 1+c.portResets, s.portResets)
			})
		})
	}
}

func TestFailingCommands(t *testing.T) {
	oneStick(t, func(b *booted, d *storage.Disk, s *stick, u *scsitest.Unit) {
		sector := noise(512)
		fail := func(r ...scsitest.Reply) { u.With(func() { u.Faults = r }) }
		b.stir(func() { s.faults = []fault{hangs, hangs, hangs} })
		require.ErrorIs(t, block.ReadAt(d, sector, 0), block.ErrMedium)
		fail(scsitest.Check(3, 0x0c, 0))
		require.ErrorIs(t, block.WriteAt(d, sector, 0), block.ErrMedium)
		fail(scsitest.Check(6, 0x29, 0), scsitest.Check(6, 0x28, 0), scsitest.Check(2, 4, 1))
		require.NoError(t, block.Do(d, &block.Request{Op: block.Write, Length: 512, Pieces: [][]byte{sector}, FUA: true}))
		require.False(t, u.Dirty)
		fail(scsitest.Check(6, 0x28, 0)) // another card is in the reader
		for range 2 {
			require.ErrorIs(t, block.WriteAt(d, make([]byte, 512), 0), block.ErrGone)
		}
		require.Equal(t, sector, u.Contents(0, 1))
	})
}

// results collects the errors of requests.
type results chan error

func (c results) Complete(r *block.Request, _ bool) { c <- r.Err }

func submitReads(d block.Disk, n int) results {
	c := make(results, n)
	for i := range n {
		d.Submit(0, []*block.Request{{Op: block.Read, Length: 512, Pieces: [][]byte{make([]byte, 512)}, Done: c, Tag: uint64(i)}})
	}
	synctest.Wait()
	return c
}

func TestStickIsLost(t *testing.T) {
	for _, unplugged := range []bool{true, false} {
		oneStick(t, func(b *booted, d *storage.Disk, s *stick, u *scsitest.Unit) {
			b.stir(func() { s.faults = []fault{dies} })
			start, limit, c := time.Now(), 2*time.Minute, submitReads(d, 4)
			d.Abort(func(r *block.Request) bool { return r.Tag == 2 })
			require.ErrorIs(t, <-c, block.ErrAborted)
			if unplugged {
				limit = time.Second
				b.plug(1, newStick(usb.High, u))
			}
			for range 3 {
				require.ErrorIs(t, <-c, block.ErrGone)
			}
			require.Less(t, time.Since(start), limit)
			pass(time.Minute)
			require.ErrorIs(t, <-submitReads(d, 1), block.ErrGone, "it may have been changed elsewhere")
			require.NoError(t, d.Close())
		})
	}
}

func TestDiskSpinsDown(t *testing.T) {
	oneStick(t, func(b *booted, d *storage.Disk, s *stick, u *scsitest.Unit) {
		roundTrip(t, d, u, 0, 512)
		u.With(func() { u.Stopped, u.ReadyAt = true, time.Now().Add(40*time.Second) })
		roundTrip(t, d, u, 0, 1024)
		u.With(func() { u.Stopped, u.Rejects = true, []byte{0x1b} })
		require.ErrorIs(t, block.ReadAt(d, make([]byte, 512), 0), block.ErrMedium, "it cannot be started")
	})
}
