package output

import (
	"slices"
	"testing"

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
