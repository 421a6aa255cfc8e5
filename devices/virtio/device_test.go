package virtio_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
)

var _ devices.Device = (*virtio.Device)(nil)

func buffers(b ...virtio.Buffer) []virtio.Buffer { return b }

// ask sends a text and gives the answer.
func (r *rig) ask(t *testing.T, q int, text string) string {
	in := r.Room(len(text))
	half := len(text) / 2
	n := r.Queues[q].Add(buffers(r.Put([]byte(text[:half])), r.Put([]byte(text[half:]))), buffers(in))
	r.Queues[q].Kick()
	got, written, ok := r.Queues[q].Used()
	require.True(t, ok, "it is done when the notification returns")
	require.Equal(t, n, got)
	require.EqualValues(t, len(text), written)
	return string(r.Get(in))
}

func TestEcho(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features)
		for i := range 50 { // several rounds of the ring
			r.Queues[1].WantInterrupt()
			require.Equal(t, "hello, world", r.ask(t, 1, "hello, world"))
			require.Equal(t, 1, r.QueueInterrupts(1), "%d", i)
		}
		require.Zero(t, r.QueueInterrupts(0))
		require.Empty(t, r.Logged())
	})
}

func TestOneInterruptForABatch(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features)
		r.echo.slow = true
		for range 5 {
			for range 6 {
				r.Queues[0].Add(buffers(r.Put([]byte("a"))), buffers(r.Room(1)))
			}
			r.Queues[0].WantInterrupt()
			r.Queues[0].Kick()
			held := r.echo.take()
			require.Len(t, held, 6)
			for i, c := range held {
				_, _, ok := r.Queues[0].Used()
				require.False(t, ok, "nothing is shown before the last")
				r.echo.answer(c, i < 5)
			}
			require.Equal(t, 1, r.QueueInterrupts(0))
			for range 6 {
				_, _, ok := r.Queues[0].Used()
				require.True(t, ok)
			}
		}
	})
}

// TestNotifyDuringTheLastChain: a driver that adds a chain while the device works on the
// last one is asked to notify.
func TestNotifyDuringTheLastChain(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features)
		q, out, in := r.Queues[0], buffers(r.Put([]byte("x"))), buffers(r.Room(1))
		answers := 0
		r.echo.again = func() { // another vCPU
			answers++
			_, _, ok := q.Used()
			require.True(t, ok)
			q.Add(out, in)
		}
		q.Add(out, in)
		for i := range 20 { // several rounds of the ring
			require.True(t, q.Kick())
			require.Equal(t, i+1, answers)
		}
	})
}

// TestTurns: a driver that never stops to give work does not keep the vCPU that
// notifies.
func TestTurns(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features)
		q, out, in := r.Queues[0], buffers(r.Put([]byte("x"))), buffers(r.Room(1))
		answers := 0
		r.echo.again = func() { // another vCPU
			answers++
			_, _, ok := q.Used()
			require.True(t, ok)
			if answers < 10000-1 {
				q.Add(out, in)
			}
		}
		q.Add(out, in)
		q.Add(out, in) // so that the ring is never empty
		q.Kick()
		require.Less(t, answers, 5000)
		r.Clock.Advance(0)
		require.Equal(t, 10000, answers, "it goes on elsewhere")
	})
}

func TestNegotiation(t *testing.T) {
	g := virtiotest.New(t)
	e := newEcho(t, g.Host())
	d := g.Plug(1, e.Device)
	d.Probe()
	require.True(t, d.Reset())
	d.SetCommon(virtiotest.DriverSelect, 4, 1)
	d.SetCommon(virtiotest.DriverFeature, 4, 2)
	d.SetCommon(virtiotest.Status, 1, 11)
	require.EqualValues(t, 3, d.Common(virtiotest.Status, 1), "VIRTIO_F_VERSION_1 is not optional")
	d.SetCommon(virtiotest.DriverSelect, 4, 0)
	d.SetCommon(virtiotest.DriverFeature, 4, 1<<5)
	d.SetCommon(virtiotest.DriverSelect, 4, 1)
	d.SetCommon(virtiotest.DriverFeature, 4, 1)
	d.SetCommon(virtiotest.Status, 1, 11)
	require.EqualValues(t, 3, d.Common(virtiotest.Status, 1), "not offered")
	d.Negotiate(1)
	require.EqualValues(t, virtio.FeatureVersion1|1, e.Features())
	require.EqualValues(t, 2, d.Common(virtiotest.NumQueues, 2))
	d.SetCommon(virtiotest.QueueSelect, 2, 1)
	require.EqualValues(t, 16, d.Common(virtiotest.QueueSize, 2))
	d.SetCommon(virtiotest.QueueSize, 2, 7)
	require.EqualValues(t, 16, d.Common(virtiotest.QueueSize, 2), "no power of two")
	d.SetCommon(virtiotest.QueueSelect, 2, 2)
	require.Zero(t, d.Common(virtiotest.QueueSize, 2), "no such queue")
	d.SetCommon(virtiotest.ConfigVector, 2, 3)
	require.EqualValues(t, 0xFFFF, d.Common(virtiotest.ConfigVector, 2), "no such vector")
	require.Zero(t, e.ready)
	d.SetCommon(virtiotest.Status, 1, 15)
	require.Equal(t, 1, e.ready)
}

func TestConfiguration(t *testing.T) {
	r := newRig(t, 0)
	r.SetConfig(2, 1, 7)
	require.EqualValues(t, 9, r.Config(1, 1))
	require.EqualValues(t, 0x900, r.Config(0, 4))
	require.Zero(t, r.Config(100, 8))
	r.SetConfig(3, 2, 1)
	require.EqualValues(t, 9, r.Config(1, 1), "over the end")
	was := r.Common(virtiotest.Generation, 1)
	r.echo.ConfigChanged()
	require.NotEqual(t, was, r.Common(virtiotest.Generation, 1))
	require.Equal(t, 1, r.ConfigInterrupts())
}

func TestPinInterrupts(t *testing.T) {
	r := newRig(t, 0)
	r.PinInterrupts()
	r.ask(t, 0, "ab")
	require.EqualValues(t, 1, r.ISR())
	require.Zero(t, r.ISR(), "reading clears it")
	r.echo.ConfigChanged()
	require.EqualValues(t, 2, r.ISR())
	require.Zero(t, r.QueueInterrupts(0))
}

// TestResetWaits: a reset is over only when nobody writes to the guest's memory
// any more, and what comes back late reaches no ring.
func TestResetWaits(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features)
		r.echo.slow = true
		old := r.Queues[0]
		for range 2 {
			old.Add(buffers(r.Put([]byte("x"))), buffers(r.Room(1)))
		}
		old.Kick()
		held := r.echo.take() // so that Abort finds nothing
		require.False(t, r.Reset())
		r.SetCommon(virtiotest.Status, 1, 1)
		require.EqualValues(t, 15, r.Common(virtiotest.Status, 1), "not before the reset is over")
		r.echo.answer(held[0], false)
		require.EqualValues(t, 15, r.Common(virtiotest.Status, 1))
		r.echo.answer(held[1], false)
		require.Zero(t, r.Common(virtiotest.Status, 1))
		_, _, ok := old.Used()
		require.False(t, ok)
		r.echo.slow = false
		r.Start(features|virtio.FeatureIndirect, 8)
		require.Equal(t, "again", r.ask(t, 0, "again"))
	})
}

func TestQueueReset(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features)
		r.echo.slow = true
		r.Queues[1].Add(buffers(r.Put([]byte("x"))), buffers(r.Room(1)))
		r.Queues[1].Kick()
		r.SetCommon(virtiotest.QueueSelect, 2, 1)
		r.SetCommon(virtiotest.QueueReset, 2, 1)
		require.EqualValues(t, 1, r.Common(virtiotest.QueueReset, 2))
		r.echo.answer(r.echo.take()[0], false)
		require.Zero(t, r.Common(virtiotest.QueueReset, 2))
		require.Zero(t, r.Common(virtiotest.QueueEnable, 2))
		r.echo.slow = false
		require.Equal(t, "other", r.ask(t, 0, "other"))
		r.Queues[1] = r.Enable(1, 4)
		require.Equal(t, "again", r.ask(t, 1, "again"))
	})
}

// TestPause: what is under way comes back in time, or is kept, saved and done by
// another device.
func TestPause(t *testing.T) {
	each(t, func(t *testing.T, features uint64) { synctest.Test(t, func(t *testing.T) { pause(t, features) }) })
}

func pause(t *testing.T, features uint64) {
	r := newRig(t, features)
	r.echo.slow = true
	in := r.Room(4)
	q := r.Queues[0]
	n := q.Add(buffers(r.Put([]byte("kept"))), buffers(in))
	q.Kick()
	require.NoError(t, r.echo.Pause(t.Context()))
	q.Add(buffers(r.Put([]byte("late"))), buffers(r.Room(4)))
	q.Notify()
	require.Empty(t, r.echo.take())
	_, _, ok := q.Used()
	require.False(t, ok)

	other := newEcho(t, r.Host())
	other.Function().Name = "echo"
	devtest.RoundTrip(t, r.echo.Device, other.Device)
	require.Equal(t, 1, other.ready)
	r.echo.slow = false
	require.NoError(t, r.echo.Resume())
	got, _, ok := q.Used()
	require.True(t, ok)
	require.Equal(t, n, got)
	require.Equal(t, "kept", string(r.Get(in)))
	_, _, ok = q.Used()
	require.True(t, ok, "what came during the pause")
}

func TestPauseIsBounded(t *testing.T) {
	r := newRig(t, 0)
	r.echo.slow = true
	r.Queues[0].Add(buffers(r.Put([]byte("x"))), buffers(r.Room(1)))
	r.Queues[0].Kick()
	held := r.echo.take()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	require.ErrorIs(t, r.echo.Pause(ctx), context.DeadlineExceeded)
	require.False(t, r.echo.Running(), "nothing new begins")
	require.NoError(t, r.echo.Resume())
	r.echo.answer(held[0], false)
	_, _, ok := r.Queues[0].Used()
	require.True(t, ok, "it goes on")
	require.True(t, r.echo.Running())
}

func TestGoldenState(t *testing.T) {
	for name, features := range map[string]uint64{"split": 0, "packed": virtio.FeaturePacked} {
		r := newRig(t, features|virtio.FeatureEvent)
		r.ask(t, 0, "some")
		r.echo.slow, r.echo.value = true, 5
		r.Queues[0].Add(buffers(r.Put([]byte("kept"))), buffers(r.Room(8)))
		r.Queues[0].Kick()
		r.echo.Abort()
		require.NoError(t, r.echo.Pause(t.Context()))
		devtest.Golden(t, "testdata/"+name+"-1", r.echo.Device, newEcho(t, r.Host()).Device)
	}
}
