package pvscsi

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/drivers/scsi"
	"ringo/drivers/scsi/scsitest"
	"ringo/storage/block"
)

func (m *model) open() ([]*scsi.Disk, error) { return Open(pci.Scan(m.machine)[0]) }

// end closes the disks, which must free everything.
func (m *model) end(t *testing.T, disks []*scsi.Disk) {
	for _, d := range disks {
		require.NoError(t, d.Close())
	}
	require.Zero(t, m.machine.Mem.Blocks())
	m.machine.Close()
}

// oneDisk runs a test with an adapter that has one.
func oneDisk(t *testing.T, test func(m *model, d *scsi.Disk, u *scsitest.Unit)) {
	synctest.Test(t, func(t *testing.T) {
		u := scsitest.NewDisk(512, 4096)
		m := newModel(map[byte]scsitest.Target{3: {0: u}}, true)
		disks, err := m.open()
		require.NoError(t, err)
		test(m, disks[0], u)
		m.end(t, disks)
	})
}

func roundTrip(t *testing.T, d block.Disk, u *scsitest.Unit, lba uint64, n int) {
	t.Helper()
	in, out, offset := make([]byte, n), make([]byte, n), lba*uint64(u.Sector)
	_, _ = rand.NewChaCha8([32]byte{byte(rand.Uint32())}).Read(in)
	require.NoError(t, block.Do(d, &block.Request{Op: block.Write, Offset: offset, Length: uint64(n), Pieces: [][]byte{in[:7], in[7:]}, FUA: true}))
	require.True(t, bytes.Equal(in, u.Contents(lba, uint64(n/u.Sector))))
	require.False(t, u.Dirty)
	require.NoError(t, block.ReadAt(d, out, offset))
	require.True(t, bytes.Equal(in, out))
}

func TestScanAndTransfer(t *testing.T) {
	for _, kind := range []string{"MSI-X", "line", "IOMMU", "QEMU"} {
		t.Run(kind, func(t *testing.T) {
			if kind == "IOMMU" {
				pcitest.Confine(t)
			}
			synctest.Test(t, func(t *testing.T) {
				old := scsitest.NewDisk(512, 4096)
				native := scsitest.NewDisk(4096, 512)
				huge := scsitest.NewDisk(512, 1<<33)
				cd := scsitest.NewDisk(2048, 1)
				old.Rejects, old.NoCaching, cd.Type = []byte{0xa0, 0x9e, 0x88, 0x8a}, true, 5
				native.Serial, native.NAA, native.ReadyAt = "6000c29", []byte{0x60, 0, 0xc2, 0x9f, 15: 1}, time.Now().Add(5*time.Second)
				m := newModel(map[byte]scsitest.Target{0: {0: old}, 1: {0: cd, 9: native}, 63: {0: huge}}, kind != "line")
				m.qemu = kind == "QEMU"
				disks, err := m.open()
				require.NoError(t, err)
				require.Len(t, disks, 3)
				require.Equal(t, block.Info{
					Size: 2 << 20, Sector: 4096, Physical: 4096, Queues: 1, Cache: true, Model: "FAKE DISK", Serial: "6000c29", WWN: "6000c29f000000000000000000000001",
				}, disks[1].Info())
				for i, u := range []*scsitest.Unit{old, native, huge} {
					roundTrip(t, disks[i], u, u.Sectors-uint64(600<<10/u.Sector), 600<<10)
					for range 40 { // the rings come around
						roundTrip(t, disks[i], u, 1, u.Sector)
					}
				}
				m.end(t, disks)
			})
		})
	}
}

func TestRefusals(t *testing.T) {
	pcitest.Confine(t)
	for _, qemu := range []bool{true, false} {
		m := newModel(nil, true)
		m.qemu, m.noRings = qemu, !qemu
		_, err := m.open()
		require.ErrorContains(t, err, "iommu=off")
		require.Nil(t, m.requests, "QEMU's would have written to memory of others")
		m.end(t, nil)
	}
}

func TestBadUnitsLeaveTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := scsitest.NewDisk(512, 100)
		m := newModel(map[byte]scsitest.Target{0: {0: scsitest.NewDisk(520, 100)}, 64: {0: u}}, true)
		m.deafTarget = 2
		disks, err := m.open()
		require.ErrorIs(t, err, pci.ErrPartly)
		require.Regexp(t, `(?s)target 0 unit 0: its sectors have 520 bytes.*target 2: timeout`, err)
		roundTrip(t, disks[0], u, 0, 512)
		m.end(t, disks)
	})
}

func TestStatus(t *testing.T) {
	oneDisk(t, func(m *model, d *scsi.Disk, u *scsitest.Unit) {
		sector := make([]byte, 512)
		for _, status := range []uint16{0x0c, 0x12, 0x13, 0x20, 0x22, 0x25, 0x26, 0x30, 0x34, halfData} {
			m.with(func() { m.hostStatus = []uint16{status, 0, status} })
			roundTrip(t, d, u, 0, 512)
		}
		for status, want := range map[uint16]error{0x11: block.ErrGone, 0x20: block.ErrMedium, 0x12: block.ErrMedium} {
			m.with(func() { m.hostStatus = slices.Repeat([]uint16{status}, 5) })
			require.ErrorIs(t, block.ReadAt(d, sector, 0), want)
		}
		m.with(func() { m.hostStatus = nil })
		fail := func(n int, r ...scsitest.Reply) { u.With(func() { u.Faults = slices.Repeat(r, n) }) }
		fail(50, scsitest.Reply{Status: 8}, scsitest.Reply{Status: 0x28})
		roundTrip(t, d, u, 0, 512)
		fail(1, scsitest.Reply{Status: 2}, scsitest.Check(0, 0, 0), scsitest.Check(6, 0x2a, 9))
		roundTrip(t, d, u, 0, 512)
		fail(1, scsitest.Reply{Status: 2, Sense: []byte{0x71, 0, 3}})
		require.ErrorContains(t, block.ReadAt(d, sector, 0), "deferred")
		fail(1, scsitest.Check(5, 0x20, 0))
		require.NoError(t, block.Do(d, &block.Request{Op: block.Flush}), "a unit without the command has no cache")

		fail(15000, scsitest.Reply{Status: 8})
		start := time.Now()
		require.ErrorIs(t, block.ReadAt(d, sector, 0), block.ErrMedium)
		require.InDelta(t, 180, time.Since(start).Seconds(), 2, "busy for ever")
		require.Equal(t, 1, m.resets)
	})
}

func TestTimeouts(t *testing.T) {
	oneDisk(t, func(m *model, d *scsi.Disk, u *scsitest.Unit) {
		m.with(func() { m.hostStatus = []uint16{holdIt} })
		roundTrip(t, d, u, 0, 512)
		require.Equal(t, [2]int{1, 1}, [2]int{m.aborts, m.resets})
		m.with(func() { m.hostStatus, m.noAborts = []uint16{holdIt}, true })
		roundTrip(t, d, u, 0, 512)
		require.Equal(t, [2]int{2, 2}, [2]int{m.aborts, m.resets})
		m.with(func() { m.deafTarget = 3 })
		require.ErrorIs(t, block.ReadAt(d, make([]byte, 512), 0), block.ErrMedium)

		time.AfterFunc(time.Second/2, func() {
			m.with(func() {
				m.deafTarget = -1
				m.state[3].Add(1000)
				m.function.Interrupt(0)
			})
		})
		start := time.Now()
		roundTrip(t, d, u, 0, 512)
		require.Less(t, time.Since(start), 3*time.Second, "an impossible index is a reason for a reset")

		m.machine.Unplug(pci.Address{Device: 3})
		require.ErrorIs(t, block.ReadAt(d, make([]byte, 512), 0), block.ErrGone)
	})
}

func TestDeafAdapterEndsTheScan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, start := newModel(nil, true), time.Now()
		m.deaf = true
		_, err := m.open()
		require.ErrorContains(t, err, "timeout")
		require.Less(t, time.Since(start), 2*time.Minute)
		m.end(t, nil)
	})
}

func TestSharedLUNs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reserved, standby := scsitest.NewDisk(512, 100), scsitest.Target{}
		reserved.Faults = []scsitest.Reply{{Status: 0x18}}
		for lun := range uint16(30) {
			standby[lun] = scsitest.NewDisk(512, 100)
			standby[lun].Faults = slices.Repeat([]scsitest.Reply{scsitest.Check(2, 4, 0x0b+byte(lun&1))}, 300)
		}
		m, start := newModel(map[byte]scsitest.Target{0: {0: reserved}, 1: standby}, true), time.Now()
		disks, err := m.open()
		require.ErrorContains(t, err, "04/0B")
		require.Less(t, time.Since(start), scsi.ReadyTime, "a standby path does not become ready")
		require.Len(t, disks, 1, "another host's reservation may end")
		m.end(t, disks)
	})
}

func TestZeroesOnThinUnits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		units := scsitest.Target{0: scsitest.NewDisk(512, 100), 1: scsitest.NewDisk(512, 100)}
		units[0].Thin, units[1].Thin, units[1].ReadsZero = true, true, true
		m := newModel(map[byte]scsitest.Target{0: units}, true)
		disks, err := m.open()
		require.NoError(t, err)
		for i, d := range disks {
			u := units[uint16(i)]
			roundTrip(t, d, u, 0, 4096)
			require.NoError(t, block.Do(d, &block.Request{Op: block.WriteZeroes, Length: 4096, Unmap: true}))
			require.True(t, bytes.Equal(make([]byte, 4096), u.Contents(0, 8)))
			require.Equal(t, u.ReadsZero, u.SameUnmaps > 0)
		}
		m.end(t, disks)
	})
}
