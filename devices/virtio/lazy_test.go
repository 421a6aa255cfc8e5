package virtio_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
)

// newLazy is a driver of a device for whose answers nobody waits.
func newLazy(t *testing.T, features uint64) *rig {
	r := newRig(t, features)
	r.echo.lazy = true
	r.Queues[1] = r.restart(1, 16)
	return r
}

// send gives the device a chain, which is done when the notification returns.
func (r *rig) send(t *testing.T) {
	q := r.Queues[1]
	n := q.Add(buffers(r.Put([]byte("hel")), r.Put([]byte("lo"))), buffers(r.Room(5)))
	q.Kick()
	got, _, ok := q.Used()
	require.True(t, ok)
	require.Equal(t, n, got)
}

// restart resets a queue and enables it with another size.
func (r *rig) restart(i, size int) *virtiotest.Ring {
	r.SetCommon(virtiotest.QueueSelect, 2, uint64(i))
	r.SetCommon(virtiotest.QueueReset, 2, 1)
	return r.Enable(i, size)
}

func TestLazyInterrupt(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newLazy(t, features)
		for range 50 { // several rounds of the ring
			r.Queues[1].WantInterrupt()
			r.send(t)
			require.Zero(t, r.QueueInterrupts(1))
			r.Clock.Advance(time.Millisecond)
			require.Equal(t, 1, r.QueueInterrupts(1), "but told later")
			r.Clock.Advance(time.Second)
			require.Zero(t, r.QueueInterrupts(1), "once")
		}
	})
}

// TestLazyInterruptNotWanted: who has looked by himself needs no interrupt for it.
func TestLazyInterruptNotWanted(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		if features&virtio.FeatureEvent == 0 {
			t.Skip("such a driver does not tell how far it has looked")
		}
		r := newLazy(t, features)
		r.Queues[1].WantInterrupt()
		for range 1000 {
			r.send(t)
			r.Queues[1].WantInterrupt()
		}
		r.Clock.Advance(time.Second)
		require.Zero(t, r.QueueInterrupts(1))
		r.send(t)
		r.Clock.Advance(time.Second)
		require.Equal(t, 1, r.QueueInterrupts(1))
	})
}

// TestLazyReminderIsPutOff: it does not ring while the driver takes its buffers back, and rings
// in time for one that the driver has left.
func TestLazyReminderIsPutOff(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		if features&virtio.FeatureEvent == 0 {
			t.Skip("such a driver does not tell how far it has looked")
		}
		r := newLazy(t, features)
		for range 100 {
			r.Queues[1].WantInterrupt()
			r.send(t)
			r.Clock.Advance(100 * time.Microsecond)
		}
		require.Zero(t, r.QueueInterrupts(1))
		r.Clock.Advance(900 * time.Microsecond)
		require.Equal(t, 1, r.QueueInterrupts(1))
	})
}

// TestLazyInterruptOfMany: a driver that only sends has its buffers back in time.
func TestLazyInterruptOfMany(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newLazy(t, features)
		q, out, in := r.Queues[1], buffers(r.Put([]byte("x"))), buffers(r.Room(1))
		q.WantInterrupt()
		for i := range 4 {
			require.Zero(t, r.QueueInterrupts(1), "%d", i)
			q.Add(out, in)
			q.Notify()
		}
		require.Equal(t, 1, r.QueueInterrupts(1), "a quarter of 16")
	})
}

// TestLazyInterruptAtTheEnd: a pause raises what is owed, a reset forgets it.
func TestLazyInterruptAtTheEnd(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newLazy(t, features)
		r.Queues[1].WantInterrupt()
		r.send(t)
		require.NoError(t, r.echo.Pause(t.Context()))
		require.Equal(t, 1, r.QueueInterrupts(1))
		require.NoError(t, r.echo.Resume())
		r.Queues[1].WantInterrupt()
		r.send(t)
		require.True(t, r.Reset())
		r.Clock.Advance(time.Second)
		require.Zero(t, r.QueueInterrupts(1))
	})
}
