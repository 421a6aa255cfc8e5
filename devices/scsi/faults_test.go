package scsi_test

import (
	"path"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/scsi"
	"ringo/storage/block"
)

var (
	payload  = diskiotest.Pattern(5, 0, 512)
	original = diskiotest.Pattern(0, 512, 512)
)

func hold(c *scsi.Config) { c.Hold = true }

func TestErrorsReachTheGuest(t *testing.T) {
	onEach(t, nil, func(t *testing.T, r *rig) {
		r.disk.Err = block.ErrMedium
		require.EqualValues(t, 0x03_11_00, r.do(read(1, 1)).sense)
		require.EqualValues(t, 0x03_0C_00, r.do(write(1, payload)).sense)
		require.EqualValues(t, 0x03_0C_00, r.do(call{cdb: cdb10(0x35, 0, 0, 0)}).sense)
		r.disk.Err = block.ErrNoSpace
		require.EqualValues(t, 0x07_27_07, r.do(write(1, payload)).sense)
	})
}

func TestAHeldDiskDelaysNoOther(t *testing.T) {
	onEach(t, hold, func(t *testing.T, r *rig) {
		r.disk.Err = block.ErrGone
		c := r.start(write(1, payload))
		r.run(time.Minute)
		require.False(t, c.done)
		r.good(call{to: second, cdb: cdb10(0x28, 0, 0, 1), room: 4096})
		r.disk.Err = nil
		r.run(time.Second)
		require.Equal(t, call{cdb: c.cdb, out: payload, done: true}, *c)
		require.Equal(t, payload, r.disk.Content(512, 512))
	})
}

func TestAnAbortedCommandIsNotTriedAgain(t *testing.T) {
	onEach(t, hold, func(t *testing.T, r *rig) {
		r.disk.Err = block.ErrGone
		aborted, other := r.start(write(1, payload)), r.start(write(2, payload))
		over := r.abort(aborted)
		r.run(time.Second)
		require.True(t, over())
		require.Equal(t, "aborted", aborted.refusal)
		require.False(t, other.done)
		r.disk.Err = nil
		r.run(time.Minute)
		require.Equal(t, []string{"write 1024+512"}, r.disk.Done())
	})
}

// A guest writes the same block again after an abort or a reset. The old write must not land after that.
func TestAbortsAndResetsWaitForAWriteThatMayStillLand(t *testing.T) {
	for name, end := range map[string]func(*rig, *call) func() bool{
		"abort": func(r *rig, c *call) func() bool { return r.abort(c) },
		"reset": func(r *rig, c *call) func() bool { return r.resetUnit(c.to) },
	} {
		t.Run(name, func(t *testing.T) {
			onEach(t, nil, func(t *testing.T, r *rig) {
				r.disk.Stall, r.disk.Deaf = true, true
				c := r.start(write(1, payload))
				over := end(r, c)
				r.run(time.Minute)
				require.False(t, over())
				require.False(t, c.done)
				require.Equal(t, 1, r.disk.Release())
				r.run(time.Second)
				require.True(t, over())
				require.True(t, c.done)
			})
		})
	}
}

func TestAResetEndsTheCommandsOfOneUnit(t *testing.T) {
	onEach(t, nil, func(t *testing.T, r *rig) {
		r.disk.Stall, r.other.Stall = true, true
		ended, spared := r.start(write(1, payload)), r.start(call{to: second, cdb: cdb10(0x35, 0, 0, 0)})
		over := r.resetUnit(scsi.Address{})
		r.run(time.Second)
		require.True(t, over())
		require.Equal(t, "reset", ended.refusal)
		require.Zero(t, r.disk.Release())
		require.False(t, spared.done)
		require.Equal(t, 1, r.other.Release())
		require.EqualValues(t, 0x06_29_00, r.do(call{cdb: testUnitReady}).sense)
		r.good(call{to: second, cdb: testUnitReady})
	})
}

func TestAnUnfinishedWriteGoesOnAfterAMigration(t *testing.T) {
	onEach(t, nil, func(t *testing.T, r *rig) {
		r.disk.Stall = true
		c := r.start(write(1, payload))
		r.restart(func() {
			require.Equal(t, original, r.disk.Content(512, 512))
			r.disk.Stall = false
		})
		require.Equal(t, call{cdb: c.cdb, out: payload, done: true}, *c)
		require.Equal(t, []string{"write 512+512"}, r.disk.Done())
	})
}

func TestTheGuestHearsOfDisksThatComeGoAndGrow(t *testing.T) {
	onEach(t, nil, func(t *testing.T, r *rig) {
		third := scsi.Address{Target: 5}
		require.NoError(t, r.device().Pause(t.Context()))
		require.NoError(t, r.bus.Plug(unitAt(third, diskiotest.NewDisk(diskSize, 512))))
		require.ErrorIs(t, r.bus.Plug(unitAt(third, r.disk)), scsi.ErrUnit)
		require.NoError(t, r.bus.Unplug(second))
		require.NoError(t, r.device().Resume())
		r.run(0)
		require.Equal(t, []string{"added 5:0", "removed 2:0"}, r.events())
		require.Equal(t, "no target", r.do(call{to: second, cdb: testUnitReady}).refusal)

		r.disk.Resize(2 * diskSize)
		require.EqualValues(t, 0x06_2A_09, r.do(read(diskSize/512, 1)).sense)
		r.good(read(diskSize/512, 1))
		r.restart(func() { r.disk.Properties.Size *= 2 })
		require.EqualValues(t, 0x06_2A_09, r.do(call{cdb: testUnitReady}).sense, "it has grown while the state was stored")
	})
}

func TestSavedState(t *testing.T) {
	onEach(t, hold, func(t *testing.T, r *rig) {
		kind := path.Base(t.Name())
		r.disk.Err = block.ErrGone
		r.start(write(1, payload))
		require.NoError(t, r.device().Pause(t.Context()))
		blank := newRig(t, kind, nil).device()
		require.NoError(t, blank.Pause(t.Context()))
		devtest.Golden(t, "testdata/"+kind+"-1.state", r.device(), blank)
		devtest.RoundTrip(t, r.device(), blank)
	})
}

// FuzzCommands sends any CDB with any data, and then fills the rings with that data. The controller must end each command,
// and its state must stay one that can be restored.
func FuzzCommands(f *testing.F) {
	for opcode := range 256 {
		if opcode < 0x60 || opcode%8 < 4 {
			f.Add([]byte{byte(opcode), 0, 0, 0, 0, 1, 0, 0, 24}, []byte{byte(opcode), 22, 0, 16, 15: 1, 19: 1, 511: 0}, opcode%2 == 0)
		}
	}
	f.Fuzz(func(t *testing.T, cdb, data []byte, toGuest bool) {
		if len(cdb) == 0 || len(cdb) > 16 || len(data) < 3 || len(data) > 1<<16 {
			return
		}
		onEach(t, nil, func(_ *testing.T, r *rig) {
			c := call{cdb: cdb, out: data}
			if toGuest {
				c = call{cdb: cdb, room: len(data)}
			}
			r.do(c)
			r.scribble(data)
			d := r.device()
			require.NoError(t, d.Pause(t.Context()))
			devtest.RoundTrip(t, d, d)
		})
	})
}
