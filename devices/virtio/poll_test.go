package virtio_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/devices/dma"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
)

// pollRig plays a vCPU and its driver.
type pollRig struct {
	rig
	offer          dma.PollOffer
	polled         *dma.Polled
	request        []virtio.Buffer
	exits, pending int
}

func newPollRig(t *testing.T, features uint64) *pollRig {
	r, g := new(pollRig), virtiotest.New(t)
	h := g.Host()
	h.PollOffer = &r.offer
	r.echo = newEcho(t, h)
	r.echo.Queue(0).AllowPolling()
	r.Driver = g.Plug(3, r.echo.Device)
	r.Start(features, 8)
	r.request = buffers(r.Put([]byte("hello")))
	return r
}

// submit adds chains with one notification, if the device wants that.
func (r *pollRig) submit(chains int) {
	q := r.Queues[0]
	for range chains {
		q.Add(r.request, nil)
	}
	r.pending += chains
	if q.Wanted() {
		r.poll(true)
		r.exits++
	}
	q.Kick()
	if p := r.offer.Take(); p != nil && p.Begin() {
		r.polled = p
	}
	r.collect()
}

func (r *pollRig) poll(last bool) {
	if r.polled != nil && !r.polled.Poll(last) {
		r.polled = nil
	}
	r.collect()
}

func (r *pollRig) collect() {
	for _, _, ok := r.Queues[0].Used(); ok; _, _, ok = r.Queues[0].Used() {
		r.pending--
	}
}

func TestPollingSavesNotifications(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newPollRig(t, features)
		for i := 1; i <= 400; i++ {
			r.submit(1)
			if i%4 == 0 {
				r.poll(false)
			}
		}
		require.Zero(t, r.pending)
		if features&virtio.FeatureEvent != 0 {
			require.Equal(t, 1, r.exits)
		} else {
			require.Equal(t, 400, r.exits)
		}
		r.poll(false)
		require.Nil(t, r.polled, "an idle queue is not polled")
	})
}

// A driver that waits for each request, or for each batch, seldom waits for a poll.
func TestPollingBacksOff(t *testing.T) {
	for _, batch := range []int{1, 4} {
		r, delayed := newPollRig(t, virtio.FeatureEvent), 0
		for range 2000 {
			r.submit(batch)
			if r.pending != 0 {
				delayed++
				r.poll(false)
			}
		}
		require.InDelta(t, 12, delayed, 4)
	}
}

func TestPollingLosesNothing(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newPollRig(t, features)
		rapid.Check(t, func(t *rapid.T) {
			for _, step := range rapid.SliceOf(rapid.IntRange(0, 8)).Draw(t, "steps") {
				switch {
				case step < 6 && r.pending < 8:
					r.submit(1)
				case step == 8:
					require.NoError(t, r.echo.Pause(context.Background()))
					r.poll(false)
					require.Nil(t, r.polled)
					r.echo.Resume()
					r.Clock.Advance(0)
					r.collect()
				default:
					r.poll(step == 7)
				}
				require.True(t, r.pending == 0 || r.polled != nil, "%d chains wait for nobody", r.pending)
			}
		})
	})
}

func TestOnlyUnfinishedRequestsAreReported(t *testing.T) {
	for _, c := range []struct{ slow, reports bool }{{true, true}, {true, false}, {false, true}} {
		r := newPollRig(t, virtio.FeatureEvent)
		r.echo.slow = c.slow
		if c.reports {
			r.echo.Queue(1).ReportInFlight()
		}
		r.Queues[1].Add(r.request, nil)
		r.Queues[1].Kick()
		require.Equal(t, c.slow && c.reports, r.offer.Take() == dma.InFlight, "%+v", c)
		for _, chain := range r.echo.take() {
			r.echo.answer(chain, false)
		}
	}
}
