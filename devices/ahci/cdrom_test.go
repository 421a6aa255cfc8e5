package ahci_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/ahci/ahcitest"
	"ringo/devices/diskio/diskiotest"
	"ringo/storage/block"
)

// Sense key, ASC and ASCQ.
const (
	noMedium, trayOpen = 0x02_3A_01, 0x02_3A_02
	mediumChanged      = 0x06_28_00
)

var (
	testUnitReady = []byte{0x00}
	eject         = []byte{0x1B, 4: 2}
	lock          = []byte{0x1E, 4: 1}
	mediaEvent    = []byte{0x4A, 1, 4: 0x10, 8: 8}
)

func read10(lba uint32, blocks uint16) []byte {
	return be.AppendUint16(append(be.AppendUint32([]byte{0x28, 0}, lba), 0), blocks)
}

func iso(seed byte, size uint64) *diskiotest.Disk {
	d := diskiotest.NewDisk(size, 512)
	d.Seed = seed
	return d
}

func (r *rig) send(cdb []byte) { r.Issue(0, ahcitest.Packet(cdb, buffer(4*mib)...)) }

// outcome gives the data of the packet command that was sent, or its sense.
func (r *rig) outcome() (data []byte, sense int) {
	r.t.Helper()
	taskFile := r.end()
	if taskFile&1 == 0 {
		return r.Get(dataAt, r.Transferred(0)), 0
	}
	fixed := r.data([]byte{0x03, 4: 18})
	require.EqualValues(r.t, fixed[2], taskFile>>12, "the error register has the sense key")
	return nil, int(fixed[2])<<16 | int(be.Uint16(fixed[12:]))
}

func (r *rig) data(cdb []byte) []byte {
	r.t.Helper()
	r.send(cdb)
	data, sense := r.outcome()
	require.Zero(r.t, sense, "% x", cdb)
	return data
}

func (r *rig) refuses(want int, cdb []byte) {
	r.t.Helper()
	r.send(cdb)
	_, sense := r.outcome()
	require.Equal(r.t, want, sense, "% x", cdb)
}

func TestDescribesItsDisc(t *testing.T) {
	r := newRig(t, cdrom(iso(1, 1000*2048)))
	r.Issue(0, command{Opcode: 0xEC, Regions: buffer(512)})
	require.Equal(t, []byte{0x14, 0xEB}, r.Received(ahcitest.Register)[5:7])
	require.EqualValues(t, aborted, r.end())
	require.Equal(t, 0x8580, word(r.page(command{Opcode: 0xA1}), 0)&0xDF83)

	inquiry := r.data([]byte{0x12, 4: 255})
	require.Equal(t, []byte{5, 0x80, byte(len(inquiry) - 5)}, []byte{inquiry[0], inquiry[1], inquiry[4]})
	require.Len(t, r.data([]byte{0x12, 4: 5}), 5)
	require.Equal(t, []byte{0, 0, 3, 0xE7, 0, 0, 8, 0}, r.data([]byte{0x25}))
	require.Equal(t, []byte{0, 18, 1, 1, 0, 0x14, 1, 0, 0, 0, 0, 0, 0, 0x14, 0xAA, 0, 0, 0, 3, 0xE8}, r.data([]byte{0x43, 8: 255}))
	require.Equal(t, []byte{0, 0, 15, 25}, r.data([]byte{0x43, 2, 6: 0xAA, 8: 255})[8:], "1,150 frames")
	page := r.data([]byte{0x5A, 0, 0x2A, 8: 255})
	require.Equal(t, []int{len(page) - 2, 0x2A, len(page) - 10}, []int{int(page[1]), int(page[8]), int(page[9])})
	r.refuses(0x05_20_00, []byte{0x2A})
	r.refuses(0x05_24_00, []byte{0x5A, 0, 0x05, 8: 255})

	for size, profile := range map[uint64]byte{700 * mib: 0x08, 5 << 30: 0x10} {
		r.controller.Change(0, iso(1, size))
		features := r.data([]byte{0x46, 7: 1})
		require.Equal(t, profile, features[7])
		require.EqualValues(t, len(features)-4, be.Uint32(features))
		for features = features[8:]; len(features) != 0; {
			features = features[4+features[3]:]
		}
	}
}

func TestReadsBlocks(t *testing.T) {
	for _, sector := range []uint32{512, 4096} {
		d := diskiotest.NewDisk(5<<30, sector)
		r := newRig(t, cdrom(d))
		const last = 5<<30/2048 - 1
		for _, x := range [][2]int{{0, 1}, {1, 1}, {1, 2}, {last, 1}, {3, 1026}, {5, 0}} {
			require.Equal(t, d.Content(uint64(x[0])*2048, x[1]*2048), r.data(read10(uint32(x[0]), uint16(x[1]))))
		}
		require.Equal(t, d.Content(7*2048, 4096), r.data([]byte{0xA8, 5: 7, 9: 2}))
		require.Equal(t, d.Content(7*2048, 4096), r.data([]byte{0xBE, 5: 7, 8: 2, 0x10}))
		r.refuses(0x05_21_00, read10(last, 2))
		r.refuses(0x05_21_00, read10(1<<32-1, 2))
		d.Err = block.ErrGone
		r.refuses(0x03_11_00, read10(0, 1))
	}
}

func TestHostChangesTheMedium(t *testing.T) {
	r := newRig(t, cdrom(nil))
	r.refuses(noMedium, testUnitReady)
	r.controller.Change(0, iso(1, mib))
	require.Equal(t, []byte{2, 2}, r.data(mediaEvent)[4:6], "NewMedia")
	r.refuses(mediumChanged, read10(0, 1))
	r.data(lock)

	r.controller.Change(0, iso(2, mib))
	for _, event := range [][]byte{{3, 0}, {2, 2}, {0, 2}} { // MediaRemoval, NewMedia, NoChg
		require.Equal(t, event, r.data(mediaEvent)[4:6])
	}
	r.refuses(mediumChanged, read10(0, 1))
	require.Equal(t, diskiotest.Pattern(2, 0, 2048), r.data(read10(0, 1)))
	r.controller.Change(0, nil)
	r.refuses(noMedium, read10(0, 1))
}

// No read has data of two media.
func TestChangeDuringARead(t *testing.T) {
	for _, parts := range []int{0, 1} {
		for next, want := range map[block.Disk]int{nil: noMedium, iso(2, 8*mib): mediumChanged} {
			old := iso(1, 8*mib)
			old.Stall = true
			r := newRig(t, cdrom(old))
			r.send(read10(0, 1500))
			for range parts {
				old.Release()
			}
			r.controller.Change(0, next)
			r.guest.Clock.Advance(time.Second)
			_, sense := r.outcome()
			require.Equal(t, want, sense)
			require.Zero(t, old.Release())
		}
	}
}

// An abort misses a request that is between two layers of a disk.
func TestPauseAbortsTheReadOfAFormerMedium(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := iso(1, mib)
		old.Stall, old.Deaf = true, true
		r := newRig(t, cdrom(old))
		r.send(read10(0, 1))
		r.controller.Change(0, iso(2, mib))
		r.controller.Change(0, nil)
		old.Deaf = false
		require.NoError(t, r.controller.Pause(within(t, time.Minute)))
	})
}

func TestGuestEjects(t *testing.T) {
	told, d := 0, cdrom(iso(1, mib))
	d.OnEject = func() { told++ }
	r := newRig(t, d)
	r.data(lock)
	r.refuses(0x05_53_02, eject)
	r.data([]byte{0x1E})
	r.data(eject)
	r.data(eject)
	require.Equal(t, 1, told)
	r.refuses(trayOpen, read10(0, 1))
	require.Equal(t, []byte{3, 1}, r.data(mediaEvent)[4:6])

	r = r.migrate(d)
	require.Equal(t, 2, told, "the destination is told too")
	r.controller.Reset()
	r.Start()
	r.refuses(noMedium, testUnitReady)
	require.True(t, r.controller.Ejected(0))
	r.controller.Change(0, d.Disk)
	require.False(t, r.controller.Ejected(0))
	r.refuses(mediumChanged, testUnitReady)
	r.data(testUnitReady)
}

func TestRestoreWithAnotherMedium(t *testing.T) {
	r := newRig(t, cdrom(iso(1, mib))).migrate(cdrom(iso(1, mib)))
	r.data(testUnitReady)
	r = r.migrate(cdrom(iso(2, 2*mib)))
	r.refuses(mediumChanged, testUnitReady)
	r.migrate(cdrom(nil)).refuses(noMedium, testUnitReady)
}
