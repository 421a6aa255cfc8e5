package balloon_test

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/devices/virtio"
	"ringo/devices/virtio/balloon"
	"ringo/devices/virtio/virtiotest"
	"ringo/memory"
)

var _ devices.Device = (*balloon.Balloon)(nil)

const mib = 1 << 20

func newBalloon(t virtiotest.T, features uint64) (*virtiotest.Driver, *balloon.Balloon) {
	g := virtiotest.New(t)
	b, err := balloon.New(g.Host(), "balloon0")
	if err != nil {
		t.Fatalf("%v", err)
	}
	d := g.Plug(1, b.Device)
	d.Start(features, 16)
	return d, b
}

// pages is a list of page numbers as the driver sends it.
func pages(d *virtiotest.Driver, addresses ...memory.GPA) virtio.Buffer {
	var p []byte
	for _, a := range addresses {
		p = binary.LittleEndian.AppendUint32(p, uint32(a>>12))
	}
	return d.Put(p)
}

func send(t *testing.T, d *virtiotest.Driver, queue int, out, in []virtio.Buffer) {
	d.Queues[queue].Add(out, in)
	d.Queues[queue].Kick()
	_, _, ok := d.Queues[queue].Used()
	require.True(t, ok)
}

func TestInflate(t *testing.T) {
	d, b := newBalloon(t, ^uint64(0))
	b.SetTarget(4*mib + 5)
	require.Equal(t, 1, d.ConfigInterrupts())
	require.EqualValues(t, 1024, d.Config(0, 4))
	require.NoError(t, d.Populate(8*mib, 4*mib))
	used := d.Used()
	var list []memory.GPA
	for i := range 1024 { // a driver gives them in any order
		list = append(list, 8*mib+memory.GPA((1023-i)*4096))
	}
	send(t, d, 0, []virtio.Buffer{pages(d, list...)}, nil)
	require.Equal(t, used-4*mib, d.Used())
	d.SetConfig(4, 4, 1024)
	require.EqualValues(t, 4*mib, b.Actual())
	require.NoError(t, d.WriteAt([]byte{1}, 8*mib), "the guest takes it back")
	send(t, d, 1, []virtio.Buffer{pages(d, list...)}, nil)
	send(t, d, 0, []virtio.Buffer{pages(d, 1<<40, 0xFFFFF000, 8*mib)}, nil)
	require.Empty(t, d.Logged())
	b.SetTarget(1 << 50)
	require.EqualValues(t, virtiotest.Size/4096, d.Config(0, 4))
}

// TestReporting: free pages are given back on whichever queue the driver takes
// for it.
func TestReporting(t *testing.T) {
	d, _ := newBalloon(t, ^uint64(0))
	for _, queue := range []int{3, 4} {
		require.NoError(t, d.Populate(8*mib, 4*mib))
		used := d.Used()
		send(t, d, queue, nil, []virtio.Buffer{{GPA: 8 * mib, Len: 2 * mib}, {GPA: 10*mib + 1, Len: 2*mib - 1}})
		require.LessOrEqual(t, d.Used(), used-2*mib)
		state, _ := d.State(8 * mib)
		require.Equal(t, memory.Zero, state)
	}
}

// TestReportedBufferDoesNotWrap: a buffer at the end of the address space frees nothing at its start.
func TestReportedBufferDoesNotWrap(t *testing.T) {
	d, _ := newBalloon(t, ^uint64(0))
	require.NoError(t, d.Populate(8*mib, 2*mib))
	before, _ := d.State(8 * mib)
	send(t, d, 3, nil, []virtio.Buffer{{GPA: 1<<64 - 4096, Len: 12 * mib}})
	after, _ := d.State(8 * mib)
	require.Equal(t, before, after)
}

func TestStats(t *testing.T) {
	d, b := newBalloon(t, ^uint64(0))
	figures := func(free uint64) virtio.Buffer {
		p := binary.LittleEndian.AppendUint16(nil, 4)
		p = binary.LittleEndian.AppendUint64(p, free)
		p = append(p, 0xFF, 0xFF, 1, 2, 3, 4, 5, 6, 7, 8) // a tag of the future
		p = binary.LittleEndian.AppendUint16(p, 5)
		return d.Put(binary.LittleEndian.AppendUint64(p, 9))
	}
	q := d.Queues[2]
	q.Add([]virtio.Buffer{figures(100)}, nil)
	q.Kick()
	require.Equal(t, balloon.Stats{Free: 100, Total: 9}, b.Status().Stats)
	_, _, asked := q.Used()
	require.False(t, asked)
	b.Every(time.Second)
	d.Clock.Advance(time.Second)
	_, _, asked = q.Used()
	require.True(t, asked)
	q.Add([]virtio.Buffer{figures(200)}, nil)
	q.Kick()
	require.EqualValues(t, 200, b.Status().Stats.Free)

	// The buffer moves with the VM.
	require.NoError(t, b.Pause(t.Context()))
	other, err := balloon.New(d.Host(), "balloon0")
	require.NoError(t, err)
	devtest.RoundTrip(t, b, other)
	other, err = balloon.New(d.Host(), "balloon0")
	require.NoError(t, err)
	devtest.Golden(t, "testdata/state-1", b, other)
	require.NoError(t, b.Resume())
	d.Clock.Advance(time.Second)
	_, _, asked = q.Used()
	require.True(t, asked)
	b.Every(0)
	require.NoError(t, b.Close())

	q.Add([]virtio.Buffer{figures(300)}, nil)
	q.Kick()
	require.True(t, d.Reset(), "a reset does not wait for the buffer")
	require.Zero(t, b.Status().Stats)
}
