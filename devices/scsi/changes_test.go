package scsi_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/diskio"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/scsi"
	"ringo/storage/block"
)

// A paused VM takes hot-plug, and a new disk gets the lowest free target. That is the one of the disk that was just removed.
func TestWritesForARemovedDiskDoNotReachItsSuccessor(t *testing.T) {
	onEach(t, hold, func(t *testing.T, r *rig) {
		r.disk.Err = block.ErrNoSpace
		r.start(write(1, payload))
		r.start(write(2, payload)) // the new unit's attention stops only one command

		successor := diskiotest.NewDisk(diskSize, 512)
		require.NoError(t, r.device().Pause(t.Context()))
		require.NoError(t, r.bus.Unplug(scsi.Address{}))
		require.NoError(t, r.bus.Plug(unitAt(scsi.Address{}, successor)))
		require.NoError(t, r.device().Resume())
		r.run(time.Minute)
		require.Empty(t, successor.Done())
	})
}

// Linux reads the caching page only when it scans a disk. It sends neither flushes nor FUA to a disk without a write cache,
// also after its error handler has reset the unit. QEMU's disk keeps the setting.
func TestAResetDoesNotTurnTheWriteCacheOnAgain(t *testing.T) {
	onEach(t, nil, func(t *testing.T, r *rig) {
		withoutCache := []byte{4: 0x08, 18, 23: 0}
		r.good(call{cdb: []byte{0x15, 0x10, 0, 0, byte(len(withoutCache)), 0}, out: withoutCache})
		over := r.resetUnit(scsi.Address{})
		r.run(time.Second)
		require.True(t, over())
		r.do(call{cdb: testUnitReady})
		r.disk.Done()

		r.good(write(1, payload))
		require.Equal(t, []string{"write 512+512 FUA"}, r.disk.Done())
	})
}

func TestLUNsAreReportedInTheOrderOfTheirDisks(t *testing.T) {
	var units []scsi.Config
	for _, lun := range []uint8{0, 2, 1} {
		units = append(units, unitAt(scsi.Address{LUN: lun}, diskiotest.NewDisk(diskSize, 512)))
	}
	bus, err := scsi.NewBus(units)
	require.NoError(t, err)
	task := scsi.Task{CDB: [16]byte{0xA0, 9: 32}, ToGuest: 32}
	require.Equal(t, scsi.Done, bus.Execute(scsi.Address{}, &task, &block.Request{}))
	require.Equal(t, []byte{3: 24, 17: 2, 25: 1, 31: 0}, task.Reply)
}

// A user changes the medium because its share hangs. The SATA drive aborts the read of the old medium.
func TestAReadOfAFormerMediumDoesNotPreventAPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		former := diskiotest.NewDisk(diskSize, 2048)
		r := newRig(t, "virtio-scsi", func(c *scsi.Config) {
			c.CDROM = true
			c.Backend = diskio.Backend{Disk: former}
		})
		for range 2 { // the drive may have more than one attention
			r.do(call{cdb: testUnitReady})
		}
		former.Stall = true
		reading := r.start(call{cdb: cdb10(0x28, 0, 16, 1), room: 2048})
		require.False(t, reading.done)
		defer former.Release()

		require.NoError(t, r.bus.ChangeMedium(scsi.Address{}, diskiotest.NewDisk(diskSize, 2048)))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		require.NoError(t, r.device().Pause(ctx))
	})
}

// A disk that is gone can have 128 commands, and each may fail at another time.
func TestFailuresOfOneDiskDoNotPutOffTheRetryOfAnother(t *testing.T) {
	onEach(t, hold, func(t *testing.T, r *rig) {
		third := scsi.Address{Target: 5}
		gone := diskiotest.NewDisk(diskSize, 512)
		gone.Err = block.ErrGone
		unit := unitAt(third, gone)
		hold(&unit)
		require.NoError(t, r.device().Pause(t.Context()))
		require.NoError(t, r.bus.Plug(unit))
		require.NoError(t, r.device().Resume())
		r.good(call{to: third, cdb: []byte{0x12, 0, 0, 0, 36, 0}, room: 36})
		r.do(call{to: third, cdb: testUnitReady})

		r.disk.Err = block.ErrGone
		held := r.start(write(1, payload))
		r.disk.Err = nil
		for range 4 {
			r.run(900 * time.Millisecond)
			r.start(call{to: third, cdb: cdb10(0x35, 0, 0, 0)})
		}
		require.True(t, held.done, "its disk has been back for 3.6 s")
	})
}
