package output

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/storage/block"
)

// wire records the first byte of each frame.
type wire struct {
	ether.Link
	got []byte
	to  ether.Port
}

func (w *wire) Connect(to ether.Port) { w.to = to }

func (w *wire) Send(batch []ether.Frame) int {
	for _, f := range batch {
		w.got = append(w.got, f.Pieces[0][0])
	}
	return len(batch)
}

func frame(first byte) []ether.Frame {
	return []ether.Frame{{Pieces: [][]byte{{first}, make([]byte, 1023)}, Len: 1024}}
}

// recorder is a disk that keeps its requests, and a device that keeps its results.
type recorder struct {
	block.Disk
	got []*block.Request
}

func (d *recorder) Submit(_ int, batch []*block.Request) { d.got = append(d.got, batch...) }
func (d *recorder) Abort(func(*block.Request) bool)      {}
func (d *recorder) Complete(r *block.Request, _ bool)    { d.got = append(d.got, r) }

func begin(g *Gate) *Hold {
	h := g.NewHold()
	g.Engage()
	h.Cut()
	return h
}

func commit(h *Hold) {
	e, _ := h.Cut()
	h.Acknowledge(e)
}

func TestOutputWaitsForEverySecondary(t *testing.T) {
	g, w := New(), new(wire)
	l, a, b := g.Link(w), begin(g), begin(g)
	g.NewHold() // one in its pre-copy holds nothing
	l.Send(frame(1))
	commit(a)
	l.Send(frame(2))
	require.Empty(t, w.got)
	commit(b)
	require.Equal(t, []byte{1}, w.got)
	l.Send(frame(3))
	a.End()
	require.Equal(t, []byte{1, 2}, w.got)
	b.End()
	l.Send(frame(4))
	require.Equal(t, []byte{1, 2, 3, 4}, w.got)
}

func TestHeldFramesAreBounded(t *testing.T) {
	g := New()
	l, h := g.Link(new(wire)), begin(g)
	for range 2 {
		require.Equal(t, maxFrames/(1024+itemCost), l.Send(slices.Repeat(frame(1), 5000)))
		commit(h)
	}
}

func TestCheckpointLosesNoInput(t *testing.T) {
	g, w, nic := New(), new(wire), new(wire)
	l := g.Link(w)
	begin(g)
	l.Connect(nic)
	g.BeginPause()
	l.Connect(nil)
	w.to.Send(frame(1))
	require.Empty(t, nic.got)
	l.Connect(nic)
	g.EndPause()
	w.to.Send(frame(2))
	require.Equal(t, []byte{1, 2}, nic.got)
	l.Connect(nil)
	require.Nil(t, w.to, "another pause queues nothing")
}

func TestDiskRequests(t *testing.T) {
	g, backend, device := New(), new(recorder), new(recorder)
	d, h := g.Disk(backend), begin(g)
	data := [][]byte{make([]byte, maxWrites)}
	for _, op := range []block.Op{block.Write, block.Read, block.Discard, block.Flush} {
		d.Submit(0, []*block.Request{{Op: op, Length: maxWrites, Pieces: data, Done: device}})
	}
	require.Len(t, backend.got, 2)
	commit(h)
	require.Len(t, backend.got, 3, "the discard waits for room")
	require.True(t, backend.got[2].FUA)
	require.Empty(t, h.Wanted())

	require.False(t, d.Freeze())
	g.BeginPause()
	require.True(t, d.Freeze())
	backend.got[2].Finish(block.ErrNoSpace, false)
	require.Len(t, h.Wanted(), 1)
	require.Len(t, slices.Collect(d.InFlight()), 4)
	require.Empty(t, device.got)
	g.EndPause()
	require.Equal(t, block.ErrNoSpace, device.got[0].Err)

	h.Cut()
	d.Recall(func(r *block.Request) bool { return r.Done == device })
	require.Equal(t, block.ErrAborted, device.got[1].Err)
	commit(h)
	require.Len(t, backend.got, 3)
}

func write(device *recorder) []*block.Request {
	return []*block.Request{{Op: block.Write, Length: 512, Pieces: [][]byte{make([]byte, 512)}, Done: device}}
}

func TestAcknowledgementReleasesNoLaterEpoch(t *testing.T) {
	g, w := New(), new(wire)
	l, h := g.Link(w), begin(g)
	l.Send(frame(1))
	first, _ := h.Cut()
	l.Send(frame(2))
	h.Cut()
	h.Acknowledge(first)
	require.Equal(t, []byte{1}, w.got)
}

func TestNothingLeavesAfterShutDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := New()
		w := new(wire)
		backend := new(recorder)
		device := new(recorder)
		l, d, h := g.Link(w), g.Disk(backend), begin(g)
		for _, step := range []func(){g.ShutDown, h.End} {
			l.Send(frame(1))
			d.Submit(0, write(device))
			step()
			require.ErrorIs(t, g.Commit(t.Context()), ErrDiscarded)
		}
		require.Empty(t, w.got)
		require.Empty(t, backend.got)
		require.Len(t, device.got, 2)
		for _, r := range device.got {
			require.ErrorIs(t, r.Err, block.ErrAborted)
		}
	})
}

func TestCallsKeepTheirOrderWhileTheGateOpens(t *testing.T) {
	g := New()
	h, order := begin(g), ""
	g.Defer(0, func() {
		order += "a"
		g.Defer(0, func() { order += "c" })
	})
	h.Cut()
	g.Defer(0, func() { order += "b" })
	h.Cut()
	h.End()
	require.Equal(t, "abc", order)
}

func TestWritesPassUntilTheFirstCheckpoint(t *testing.T) {
	g, backend := New(), new(recorder)
	d, h, untracked := g.Disk(backend), g.NewHold(), write(new(recorder))
	g.NewHold().End()
	d.Submit(0, untracked)
	require.Same(t, untracked[0], backend.got[0])
	g.Engage()
	d.Submit(0, write(new(recorder)))
	require.Len(t, backend.got, 2)

	h.End()
	h.Cut() // its sender has not noticed yet
	require.False(t, g.IsEngaged())
	require.False(t, g.IsHolding())
}

func TestOnlyHeldOutputAsksForCheckpoints(t *testing.T) {
	g, device := New(), new(recorder)
	d, a, b := g.Disk(new(recorder)), begin(g), begin(g)
	d.Submit(0, []*block.Request{{Op: block.Flush, Done: device}})
	_, since := a.Cut()
	require.Zero(t, since)
	require.Empty(t, b.Wanted())

	d.Submit(0, write(device))
	<-b.Wanted()
	_, since = a.Cut()
	require.NotZero(t, since)
	require.Len(t, b.Wanted(), 1, "the write waits for b's next checkpoint too")
}

func TestAbortSparesOtherWrites(t *testing.T) {
	g := New()
	backend := new(recorder)
	mine := new(recorder)
	other := new(recorder)
	d, h := g.Disk(backend), begin(g)
	d.Submit(0, slices.Concat(write(mine), write(other)))
	g.Disk(backend).Submit(0, write(mine))
	d.Abort(func(r *block.Request) bool { return r.Done == mine })
	require.Len(t, mine.got, 1)
	require.Empty(t, other.got)
	commit(h)
	require.Len(t, backend.got, 2)
}
