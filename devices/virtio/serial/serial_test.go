package serial_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/devices/virtio"
	"ringo/devices/virtio/serial"
	"ringo/devices/virtio/virtiotest"
)

func TestSnapshot(t *testing.T) {
	g := virtiotest.New(t)
	port := func() *serial.Port {
		p, err := serial.New(g.Host(), "agent", "org.example.0")
		require.NoError(t, err)
		return p
	}
	p := port()
	d := g.Plug(1, p.Device)
	d.Start(^uint64(0), 16)
	for _, message := range []string{"\x02\x00\x00\x00\x06\x00\x01\x00", "\x01\x00\x00\x00\x06\x00\x01\x00"} {
		require.False(t, p.IsOpen(), "only port 1 counts")
		d.Queues[3].Add([]virtio.Buffer{d.Put([]byte(message))}, nil)
		d.Queues[3].Kick()
	}
	p.SetMark(true)
	require.NoError(t, p.Pause(t.Context()))
	devtest.Golden(t, "testdata/state-1", p, port())
	other := port()
	devtest.RoundTrip(t, p, other)
	require.True(t, other.IsOpen() && other.Marked())
	other.Reset()
	require.True(t, !other.IsOpen() && other.Marked())
}
