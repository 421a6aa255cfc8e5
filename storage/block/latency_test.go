package block

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// heldDisk keeps its requests until the test finishes them.
type heldDisk struct{ held []*Request }

func (d *heldDisk) Info() Info                     { return Info{Size: 1 << 20, Sector: 512} }
func (d *heldDisk) Submit(_ int, batch []*Request) { d.held = append(d.held, batch...) }

func (d *heldDisk) Abort(func(*Request) bool)                 {}
func (d *heldDisk) NextData(at uint64) (start, length uint64) { return AllData(d, at) }
func (d *heldDisk) OnResize(func())                           {}
func (d *heldDisk) Close() error                              { return nil }

type completions struct{ all []*Request }

func (c *completions) Complete(r *Request, _ bool) { c.all = append(c.all, r) }

func TestLatencyOfASample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, done := new(heldDisk), new(completions)
		h := NewHandle(d, false, nil)
		h.Watch() // wraps the timed request once more
		request := func(takes time.Duration) {
			r := &Request{Op: Discard, Length: 512, Done: done}
			h.Submit(0, []*Request{r})
			time.Sleep(takes)
			require.Same(t, r, original(d.held[0]))
			d.held[0].Finish(ErrMedium, false)
			d.held = nil
			require.Same(t, r, done.all[len(done.all)-1])
			require.ErrorIs(t, r.Err, ErrMedium)
		}
		request(time.Second)
		require.Zero(t, h.Latency())
		h.TimeRequests(2)
		for range 3 {
			request(3 * time.Millisecond)
		}
		require.Equal(t, Latency{2, 6 * time.Millisecond}, h.Latency())

		h.TimeRequests(1)
		h.Submit(0, []*Request{{Op: Flush, Done: done}})
		time.Sleep(time.Second)
		require.Equal(t, Latency{2, 1006 * time.Millisecond}, h.Latency(), "a request that hangs")
	})
}
