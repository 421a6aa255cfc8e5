package vswitch

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
)

// copier does what a guest's card does: it copies each frame once.
type copier struct {
	takes ether.Features
	ring  []byte
}

func (c *copier) Features() ether.Features { return c.takes }

func (c *copier) Send(batch []ether.Frame) int {
	for i := range batch {
		at := 0
		for _, piece := range batch[i].Pieces {
			at += copy(c.ring[at:], piece)
		}
	}
	return len(batch)
}

// pair returns a port and frames that it sends to another one.
func pair(t testing.TB, config PortConfig, size int) (*Port, []ether.Frame) {
	s, err := New(Config{})
	require.NoError(t, err)
	config.MAC = mac(1)
	from, err := s.Add(config)
	require.NoError(t, err)
	to, err := s.Add(PortConfig{MAC: mac(2)})
	require.NoError(t, err)
	to.Connect(&copier{takes: nettest.All, ring: make([]byte, 65536)})
	frames := make([]ether.Frame, 32)
	for i := range frames {
		frames[i] = nettest.Frame(nettest.Ethernet(mac(2), mac(1), 0x88B5, make([]byte, size)), 12)
	}
	return from, frames
}

func TestNothingIsAllocated(t *testing.T) {
	if raceDetector {
		t.Skip("sync.Pool forgets on purpose then")
	}
	p, frames := pair(t, PortConfig{Send: Rate{Bytes: 1 << 40, Burst: 1 << 40}}, 1500)
	require.Zero(t, testing.AllocsPerRun(200, func() { p.Send(frames) }))
	require.Zero(t, p.Stats().Sent.Drops)
	copy(frames[0].Pieces[0], ether.Broadcast[:])
	require.Zero(t, testing.AllocsPerRun(200, func() { p.Send(frames) }))
}

func benchmarkSend(b *testing.B, size int) {
	p, frames := pair(b, PortConfig{}, size)
	b.SetBytes(int64(size))
	b.ReportAllocs()
	for n := 0; n < b.N; n += len(frames) {
		p.Send(frames)
	}
}

// One operation is one frame; 32 are sent at once.
func BenchmarkSend60(b *testing.B)   { benchmarkSend(b, 46) }
func BenchmarkSend1500(b *testing.B) { benchmarkSend(b, 1500) }

func BenchmarkSendParallel(b *testing.B) {
	p, frames := pair(b, PortConfig{}, 46)
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			p.Send(frames[:1])
		}
	})
}
