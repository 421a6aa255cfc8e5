package console_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/devices/virtio"
	"ringo/devices/virtio/console"
	"ringo/devices/virtio/virtiotest"
	"ringo/snapshot"
)

var _ devices.Device = (*console.Console)(nil)

func newConsole(t *testing.T) (*virtiotest.Driver, *console.Console) {
	g := virtiotest.New(t)
	c, err := console.New(g.Host(), "console0")
	require.NoError(t, err)
	d := g.Plug(1, c.Device)
	d.Start(^uint64(0), 16)
	return d, c
}

// room gives the console a buffer for input.
func room(d *virtiotest.Driver, n int) virtio.Buffer {
	b := d.Room(n)
	d.Queues[0].Add(nil, []virtio.Buffer{b})
	d.Queues[0].Kick()
	return b
}

func TestOutput(t *testing.T) {
	d, c := newConsole(t)
	var got bytes.Buffer
	c.SetOutput(func(p []byte) { got.Write(p) })
	long := bytes.Repeat([]byte("0123456789"), 1000)
	d.Queues[1].Add([]virtio.Buffer{d.Put([]byte("login: ")), d.Put(long)}, nil)
	d.Queues[1].Kick()
	d.SetConfig(8, 4, '!')
	require.Equal(t, "login: "+string(long)+"!", got.String())
	c.SetOutput(nil)
	d.Queues[1].Add([]virtio.Buffer{d.Put([]byte("nobody"))}, nil)
	d.Queues[1].Kick()
	require.Empty(t, d.Logged())
}

func TestInput(t *testing.T) {
	d, c := newConsole(t)
	require.Equal(t, 4, c.Input([]byte("root")))
	b := room(d, 3)
	require.Equal(t, "roo", string(d.Get(b)))
	b = room(d, 8)
	_, _, _ = d.Queues[0].Used()
	_, written, ok := d.Queues[0].Used()
	require.True(t, ok)
	require.EqualValues(t, 1, written)
	require.Equal(t, byte('t'), d.Get(b)[0])

	drained := 0
	c.SetDrained(func() { drained++ })
	require.Equal(t, console.InputSize, c.Input(make([]byte, console.InputSize+5)))
	require.Zero(t, c.Input([]byte{1}))
	room(d, 10)
	require.Equal(t, 1, drained)
	room(d, 10)
	require.Equal(t, 1, drained, "once")
}

func TestSize(t *testing.T) {
	d, _ := newConsole(t)
	require.EqualValues(t, 80|25<<16, d.Config(0, 4))
}

func TestSnapshot(t *testing.T) {
	d, c := newConsole(t)
	c.Input([]byte("typed before the move"))
	require.NoError(t, c.Pause(t.Context()))
	other := func() *virtio.Device {
		x, err := console.New(d.Host(), "console0")
		require.NoError(t, err)
		return x.Device
	}
	devtest.RoundTrip(t, c, other())
	devtest.Golden(t, "testdata/state-1", c, other())
	state := devtest.State(t, c)
	c.Reset()
	require.NoError(t, c.Restore(c.Schema(), snapshot.NewDecoder(c.Schema(), state)))
	require.NoError(t, c.Resume())
	require.Equal(t, "typed", string(d.Get(room(d, 5))))
}
