package blk_test

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/devices/virtio"
	"ringo/devices/virtio/blk"
	"ringo/snapshot"
	"ringo/storage/block"
	"ringo/storage/qos"
)

// TestHeldRequests: a disk that is away fails nothing of a VM that holds.
func TestHeldRequests(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		var told []error
		r := newRig(t, features, func(c *blk.Config, _ *disk) {
			c.Hold, c.OnHold = true, func(err error) { told = append(told, err) }
		})
		r.disk.err = block.ErrGone
		data := r.Put(bytes.Repeat([]byte{7}, 512))
		first, second := r.send(0, out, 1, data), r.send(0, out, 5000, data)
		r.Queues[0].Kick()
		for range 3 {
			_, _, done := r.Queues[0].Used()
			require.False(t, done)
			r.Clock.Advance(time.Second)
		}
		r.disk.err = nil
		r.Clock.Advance(time.Second)
		for range 2 {
			_, _, done := r.Queues[0].Used()
			require.True(t, done)
		}
		require.EqualValues(t, ok, r.Get(first.status)[0])
		require.EqualValues(t, ioError, r.Get(second.status)[0], "beyond the end: no use to wait")
		require.EqualValues(t, 7, r.disk.data[512])
		require.GreaterOrEqual(t, len(told), 4, "with each try")
		require.ErrorIs(t, told[0], block.ErrGone)
	})
}

func TestFullDiskHoldsEveryKindOfChange(t *testing.T) {
	released, reported := 0, 0
	r := newRig(t, ^uint64(0), func(c *blk.Config, _ *disk) {
		c.HoldIfFull = true
		c.OnRelease = func() { released++ }
		c.OnReport = func(error) { reported++ }
	})
	r.disk.err = block.ErrNoSpace
	calls := []call{r.send(0, out, 1, r.Room(512)), r.send(0, flush, 0), r.send(0, zeroes, 0, r.ranges(8, 8, 0)), r.send(0, discard, 0, r.ranges(16, 8, 0))}
	r.Queues[0].Kick()
	r.Clock.Advance(time.Minute)
	_, _, done := r.Queues[0].Used()
	require.False(t, done)
	require.Zero(t, released)

	r.disk.err = nil
	r.Clock.Advance(time.Second)
	for _, c := range calls {
		_, _, done := r.Queues[0].Used()
		require.True(t, done)
		require.EqualValues(t, ok, r.Get(c.status)[0])
	}
	r.disk.err = block.ErrMedium
	require.EqualValues(t, ioError, r.do(t, out, 1, r.Room(512)))
	require.Equal(t, []int{len(calls), 1}, []int{released, reported})
}

// TestMovesWithRequests: what the disk does not finish before a pause is done by
// the device that takes over.
func TestMovesWithRequests(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, features, nil)
			r.disk.slow = true
			c := r.send(0, out, 2, r.Put(bytes.Repeat([]byte{9}, 512)))
			r.Queues[0].Kick()
			require.NoError(t, r.device.Pause(t.Context()))
			state := devtest.State(t, r.device)
			r.device.Reset()
			r.disk.slow = false
			require.NoError(t, r.device.Restore(r.device.Schema(), snapshot.NewDecoder(r.device.Schema(), state)))
			require.Zero(t, r.disk.data[1024])
			require.NoError(t, r.device.Resume())
			_, _, done := r.Queues[0].Used()
			require.True(t, done)
			require.EqualValues(t, ok, r.Get(c.status)[0])
			require.EqualValues(t, 9, r.disk.data[1024])
		})
	})
}

// TestPauseWithThrottledRequests: a pause does not wait for the disk's limits.
func TestPauseWithThrottledRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, all, func(c *blk.Config, d *disk) { c.Disk = qos.NewLimiter(d, qos.Limits{IOPS: 1}) })
		require.EqualValues(t, ok, r.do(t, flush, 0))
		c := r.send(0, out, 2, r.Put(bytes.Repeat([]byte{9}, 512)))
		r.Queues[0].Kick()
		begin := time.Now()
		require.NoError(t, r.device.Pause(t.Context()))
		require.Zero(t, time.Since(begin))
		time.Sleep(time.Minute)
		require.Zero(t, r.disk.data[1024])
		require.NoError(t, r.device.Resume())
		_, _, done := r.Queues[0].Used()
		require.True(t, done)
		require.EqualValues(t, ok, r.Get(c.status)[0])
		require.EqualValues(t, 9, r.disk.data[1024])
	})
}

// TestResetWithRequests: a reset has the disk give back what it has.
func TestResetWithRequests(t *testing.T) {
	r := newRig(t, ^uint64(0), nil)
	r.disk.slow = true
	c := r.send(0, in, 2, r.Room(512))
	r.Queues[0].Kick()
	require.True(t, r.Reset())
	require.EqualValues(t, 0xFF, r.Get(c.status)[0])
	r.disk.slow = false
	r.Start(^uint64(0), 8)
	require.EqualValues(t, ok, r.do(t, in, 2, r.Room(512)))
}

func TestSnapshot(t *testing.T) {
	r := newRig(t, ^uint64(0), func(c *blk.Config, _ *disk) { c.Hold = true })
	r.do(t, in, 0, r.Room(512))
	r.disk.err = block.ErrNoSpace
	r.send(0, out, 2, r.Room(512))
	r.Queues[0].Kick()
	r.SetConfig(0x20, 1, 0)
	require.NoError(t, r.device.Pause(t.Context()))
	other := func() *virtio.Device {
		d, err := blk.New(r.Host(), blk.Config{Name: "disk0", Disk: newDisk(1 << 20), Queues: 2})
		require.NoError(t, err)
		return d
	}
	devtest.RoundTrip(t, r.device, other())
	devtest.Golden(t, "testdata/state-1", r.device, other())
}
