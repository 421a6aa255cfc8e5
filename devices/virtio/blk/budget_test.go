package blk_test

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/virtio"
	"ringo/devices/virtio/blk"
	"ringo/devices/virtio/virtiotest"
	"ringo/memory/budget"
	"ringo/storage/block"
)

const mib = 1 << 20

// slowRig has a disk of 8 MiB that works when it is told to.
func slowRig(t *testing.T, features uint64, change func(*virtio.Host)) *rig {
	g := virtiotest.New(t)
	h := g.Host()
	change(&h)
	r := &rig{disk: newDisk(8 * mib)}
	r.disk.slow = true
	var err error
	r.device, err = blk.New(h, blk.Config{Name: "disk0", Disk: r.disk, Queues: 1})
	require.NoError(t, err)
	r.Driver = g.Plug(2, r.device)
	r.Start(features, 64)
	return r
}

// round lets the disk finish what it has and deferred turns run. It counts the chains that are back.
func (r *rig) round() (n int) {
	r.disk.work(func(int) int { return 0 })
	r.Clock.Advance(0)
	for _, _, used := r.Queues[0].Used(); used; _, _, used = r.Queues[0].Used() {
		n++
	}
	return n
}

// warm leaves the queue with 64 spare chains, so that it pops in batches.
func (r *rig) warm() {
	for range 64 {
		r.send(0, out, 0, r.Room(512))
	}
	r.Queues[0].Kick()
	r.round()
}

func TestRequestsWaitForTheBudget(t *testing.T) {
	for _, limit := range []uint64{0, 100 << 10} {
		account := budget.Fixed(limit)
		r := slowRig(t, all, func(h *virtio.Host) { h.Budget = account })
		data := virtio.Buffer{GPA: 8 * mib, Len: mib}
		require.NoError(t, r.Populate(data.GPA, data.Len))
		require.NoError(t, r.Discard(data.GPA, 4096)) // frames of 4 KiB are left
		r.warm()
		var calls []call
		for range 64 {
			calls = append(calls, r.send(0, out, 0, data))
		}
		r.Queues[0].Kick()
		for left := len(calls); left > 0; {
			n := r.round()
			require.Positive(t, n)
			require.LessOrEqual(t, n, 2+int(limit/(12<<10)), "the pins of each take 12 KiB")
			left -= n
		}
		for _, c := range calls {
			require.EqualValues(t, ok, r.Get(c.status)[0])
		}
		r.Clock.Advance(time.Second)
		require.Zero(t, account.Used(), "an idle queue repays")
	}
}

func TestLargeRequestGoesInParts(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := slowRig(t, features, func(*virtio.Host) {})
		text := make([]byte, 5*mib)
		_, _ = rand.NewChaCha8([32]byte{}).Read(text)
		do := func(kind uint32, sector uint64, data ...virtio.Buffer) byte {
			c := r.send(0, kind, sector, data...)
			r.Queues[0].Kick()
			for rounds := 0; r.round() == 0; rounds++ {
				require.Less(t, rounds, 5)
			}
			return r.Get(c.status)[0]
		}
		a, b := r.Put(text[:3*mib+7]), r.Put(text[3*mib+7:])
		require.EqualValues(t, ioError, do(out, 4*mib/512, a, b))
		require.True(t, bytes.Equal(make([]byte, 8*mib), r.disk.data), "a request beyond the end writes nothing")
		require.EqualValues(t, ok, do(out, 1, a, b))
		require.EqualValues(t, mib, r.disk.last.Length)
		back := r.Room(len(text))
		require.EqualValues(t, ok, do(in, 1, back))
		require.True(t, bytes.Equal(text, r.Get(back)))
	})
}

// A completion faults in neither a status nor a ring. A deferred turn does, or a pause.
func TestCompletionDoesNotFault(t *testing.T) {
	for _, pause := range []bool{false, true} {
		for _, ring := range []bool{false, true} {
			r := slowRig(t, all, func(*virtio.Host) {})
			header := make([]byte, 16)
			header[0] = flush
			r.Queues[0].Add([]virtio.Buffer{r.Put(header)}, []virtio.Buffer{{GPA: 8 * mib, Len: 1}})
			r.Queues[0].Kick()
			if ring {
				require.NoError(t, r.Populate(8*mib, 1))
				require.NoError(t, r.Discard(0, 2*mib))
			}
			before := r.Used()
			r.disk.work(func(int) int { return 0 })
			require.Equal(t, before, r.Used())
			if pause {
				require.NoError(t, r.device.Pause(t.Context()))
			} else {
				r.Clock.Advance(0)
			}
			_, _, used := r.Queues[0].Used()
			require.True(t, used)
		}
	}
}

func TestCompletionsAreCharged(t *testing.T) {
	const requests = 20_000
	now := uint64(0)
	meter := devices.NewMeter(func() uint64 {
		now++
		return now
	}, 1e9, 50, func() {})
	r := slowRig(t, all, func(h *virtio.Host) { h.Meter = meter })
	header := make([]byte, 16)
	header[0] = flush
	read, written := []virtio.Buffer{r.Put(header)}, []virtio.Buffer{r.Room(1)}
	for range requests {
		r.Queues[0].Add(read, written)
		r.Queues[0].Kick()
		r.round()
	}
	require.InEpsilon(t, requests, meter.Collect(), 0.25, "each takes a tick")
}

func TestBatchesOfCompletionsAreCharged(t *testing.T) {
	now := uint64(0)
	meter := devices.NewMeter(func() uint64 {
		now++
		return now
	}, 1e9, 50, func() {})
	r := slowRig(t, all, func(h *virtio.Host) { h.Meter = meter })
	for range 64 {
		r.send(0, flush, 0)
	}
	r.Queues[0].Kick()
	block.FinishAll(r.disk.waiting)
	r.disk.waiting = nil
	require.EqualValues(t, 2, meter.Collect(), "32 take a tick")
	require.Equal(t, 64, r.round())
}
