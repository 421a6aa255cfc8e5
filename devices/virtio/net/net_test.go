package net_test

import (
	"bytes"
	"encoding/binary"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/devices/devtest"
	"ringo/devices/virtio"
	"ringo/devices/virtio/net"
	"ringo/devices/virtio/virtiotest"
	"ringo/network/ether"
	"ringo/snapshot"
)

// Feature bits.
const (
	merge   = 1 << 15
	control = 1 << 17
	pairs   = 1 << 22
	all     = ^uint64(virtio.FeaturePacked | virtio.FeatureEvent)
)

var formats = map[string]uint64{
	"split": all, "split, event": all | virtio.FeatureEvent, "packed": all | virtio.FeaturePacked, "packed, event": ^uint64(0),
}

func each(t *testing.T, f func(t *testing.T, features uint64)) {
	t.Helper()
	for name, features := range formats {
		t.Run(name, func(t *testing.T) { f(t, features) })
	}
}

var addresses = [...]ether.MAC{{2, 0, 0, 0, 0, 1}, {2, 0, 0, 0, 0, 2}}

type card struct {
	*virtiotest.Driver
	device *virtio.Device
	link   *end
	room   map[int][]virtio.Buffer // of receive buffers that are out, by chain, of pair 0
}

func newCard(t virtiotest.T, mac ether.MAC, link *end, features uint64, n int) *card {
	g := virtiotest.New(t)
	d, err := net.New(g.Host(), net.Config{Name: "net0", Link: link, MAC: mac, Pairs: n})
	if err != nil {
		t.Fatalf("%v", err)
	}
	c := &card{Driver: g.Plug(4, d), device: d, link: link, room: map[int][]virtio.Buffer{}}
	c.Start(features, 64)
	return c
}

// offer gives the device n buffers to receive.
func (c *card) offer(n, size int) {
	for range n {
		in := []virtio.Buffer{c.Room(size)}
		c.room[c.Queues[0].Add(nil, in)] = in
	}
	c.Queues[0].Kick()
}

// received takes the next frame with its header.
func (c *card) received(t require.TestingT) (header, frame []byte) {
	for left := 1; left > 0; left-- {
		n, written, ok := c.Queues[0].Used()
		if !ok {
			require.Nil(t, frame, "a frame lacks buffers")
			return nil, nil
		}
		p := c.Get(c.room[n][0])[:written]
		delete(c.room, n)
		if header == nil {
			header, p = p[:12], p[12:]
			left = int(binary.LittleEndian.Uint16(header[10:]))
		}
		frame = append(frame, p...)
	}
	return header, frame
}

// send makes a frame available, cut as it is given.
func (c *card) send(queue int, header []byte, pieces ...[]byte) {
	out := []virtio.Buffer{c.Put(append(header, make([]byte, 12-len(header))...))}
	for _, p := range pieces {
		out = append(out, c.Put(p))
	}
	c.Queues[queue].Add(out, nil)
}

func frame(to, from ether.MAC, payload string) []byte {
	return append(append(append(to[:], from[:]...), 0x88, 0xB5), payload...)
}

// two guests at a wire.
func two(t virtiotest.T, features uint64) (a, b *card) {
	left, right := wire()
	return newCard(t, addresses[0], left, features, 1), newCard(t, addresses[1], right, features, 1)
}

// TestLongestChain: a frame may have as many buffers as the queue has descriptors.
func TestLongestChain(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		a, b := two(t, features)
		a.Start(features, 256)
		b.offer(1, 1526)
		want := frame(addresses[1], addresses[0], strings.Repeat("12345", 255)[14:])
		a.send(1, nil, slices.Collect(slices.Chunk(want, 5))...) // 255 and the header
		a.Queues[1].Kick()
		require.Empty(t, a.Logged())
		_, got := b.received(t)
		require.Equal(t, want, got)
	})
}

func TestGuestToGuest(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		a, b := two(t, features)
		b.offer(10, 1526)
		b.Queues[0].WantInterrupt()
		first, second := frame(addresses[1], addresses[0], "hello"), frame(ether.Broadcast, addresses[0], "all")
		a.send(1, nil, first)
		a.send(1, nil, second[:5], second[5:9], second[9:])
		a.Queues[1].WantInterrupt()
		a.Queues[1].Kick()
		header, got := b.received(t)
		require.Equal(t, first, got)
		require.Equal(t, append(make([]byte, 10), 1, 0), header)
		_, got = b.received(t)
		require.Equal(t, second, got)
		require.Equal(t, 1, b.QueueInterrupts(0), "one for both")
		require.Zero(t, a.QueueInterrupts(1))
		a.Clock.Advance(time.Millisecond)
		require.Equal(t, 1, a.QueueInterrupts(1), "late, and one for both")
		for range 2 {
			_, _, ok := a.Queues[1].Used()
			require.True(t, ok)
		}
		require.Empty(t, a.Logged())
		require.Empty(t, b.Logged())
	})
}

// TestOffloads: what a driver leaves to do is told to the receiver as it was.
func TestOffloads(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		a, b := two(t, features)
		require.Equal(t, everything.TCP4, b.link.to.Features().TCP4)
		b.offer(40, 2048)
		big := frame(addresses[1], addresses[0], string(bytes.Repeat([]byte("0123456789"), 6000)))
		header := []byte{1, 1, 54, 0, 0xB4, 5, 34, 0, 16, 0}
		a.send(1, header, big)
		a.Queues[1].Kick()
		got, data := b.received(t)
		require.Equal(t, header, got[:10])
		require.EqualValues(t, 30, got[10], "buffers")
		require.True(t, bytes.Equal(big, data))
		for _, bad := range [][]byte{{0, 1, 54, 0, 0xB4, 5}, {1, 1}, {1, 3, 0, 0, 9}, {1, 0x81, 0, 0, 9}} {
			a.send(1, bad, big)
		}
		a.Queues[1].Kick()
		_, data = b.received(t)
		require.Nil(t, data)
	})
}

// TestBacklog: what finds no buffer waits, in order, up to a bound.
func TestBacklog(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		a, b := two(t, features)
		b.offer(1, 100)
		for i := range 50 {
			a.send(1, nil, frame(addresses[1], addresses[0], string(rune('0'+i))+"............................................................................................................"))
		}
		a.Queues[1].Kick()
		_, got := b.received(t)
		require.Nil(t, got, "one buffer is too small for it")
		for i := range 50 {
			b.offer(2, 100)
			_, got = b.received(t)
			require.NotNil(t, got, "%d", i)
			require.EqualValues(t, '0'+i, got[14])
		}
		taken := 0
		for b.link.receive([]ether.Frame{{Pieces: [][]byte{frame(addresses[1], addresses[0], "more")}, Len: 18}}) == 1 {
			taken++
		}
		require.Less(t, taken, 600)
		require.Greater(t, taken, 100)
	})
}

// TestSmallBuffers: without mergeable buffers a frame that is too long is lost,
// and the next one is not.
func TestSmallBuffers(t *testing.T) {
	a, b := two(t, all&^merge)
	b.offer(2, 64)
	a.send(1, nil, frame(addresses[1], addresses[0], string(make([]byte, 100))))
	a.send(1, nil, frame(addresses[1], addresses[0], "short"))
	a.Queues[1].Kick()
	_, got := b.received(t)
	require.Equal(t, frame(addresses[1], addresses[0], "short"), got)
}

func TestNewRefuses(t *testing.T) {
	link, _ := wire()
	h := virtiotest.New(t).Host()
	for _, c := range []net.Config{{MAC: addresses[0]}, {MAC: addresses[0], Pairs: 17}, {Pairs: 1}, {MAC: ether.Broadcast, Pairs: 1}} {
		c.Link = link
		_, err := net.New(h, c)
		require.ErrorIs(t, err, virtio.ErrConfig)
	}
}

// TestSnapshot: the driver's wishes move, and the guest announces itself.
func TestSnapshot(t *testing.T) {
	a, b := two(t, all)
	b.offer(3, 64)
	a.send(1, nil, frame(addresses[1], addresses[0], string(make([]byte, 400)))) // takes the buffers and puts them back
	a.Queues[1].Kick()
	require.Zero(t, b.command(t, 2, 0, 0, 0))
	require.Zero(t, b.command(t, 2, 1, 0, 1, 0, 0, 0, 2, 3, 4, 5, 6, 7, 0, 0, 0, 0))
	require.NoError(t, b.device.Pause(t.Context()))
	require.Nil(t, b.link.to, "nothing comes any more")
	other := func() *virtio.Device {
		d, err := net.New(b.Host(), net.Config{Name: "net0", Link: b.link, MAC: addresses[1], Pairs: 1})
		require.NoError(t, err)
		return d
	}
	devtest.RoundTrip(t, b.device, other())
	devtest.Golden(t, "testdata/state-1", b.device, other())

	require.NoError(t, b.device.Restore(b.device.Schema(), snapshot.NewDecoder(b.device.Schema(), devtest.State(t, b.device))))
	b.ConfigInterrupts()
	require.NoError(t, b.device.Resume())
	require.Equal(t, 1, b.ConfigInterrupts())
	require.EqualValues(t, 3, b.Config(6, 2))
	require.Zero(t, b.command(t, 2, 3, 0))
	require.EqualValues(t, 1, b.Config(6, 2))
	a.send(1, nil, frame(addresses[1], addresses[0], "after"))
	a.Queues[1].Kick()
	_, got := b.received(t)
	require.Equal(t, frame(addresses[1], addresses[0], "after"), got)
}

// TestFramesArrive: frames of any size, cut anywhere, arrive in order and whole.
func TestFramesArrive(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		features := rapid.SampledFrom([]uint64{all, all | virtio.FeatureEvent, all | virtio.FeaturePacked, ^uint64(0)}).Draw(t, "features")
		a, b := two(t, features)
		var want [][]byte
		take := func() {
			for _, got := b.received(t); got != nil; _, got = b.received(t) {
				require.NotEmpty(t, want)
				require.True(t, bytes.Equal(want[0], got))
				want = want[1:]
			}
		}
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			switch rapid.IntRange(0, 3).Draw(t, "do") {
			case 0:
				// 50 of the smallest hold the largest frame: more do not fit into the queue.
				if len(b.room) < 50 {
					b.offer(rapid.IntRange(1, 10).Draw(t, "buffers"), rapid.IntRange(200, 3000).Draw(t, "size"))
				}
			case 1:
				take()
			default:
				f := frame(addresses[1], addresses[0], string(rapid.SliceOfN(rapid.Byte(), 4, 200).Draw(t, "payload")))
				f = append(f, make([]byte, rapid.SampledFrom([]int{0, 1300, 9000}).Draw(t, "more"))...)
				cut := rapid.IntRange(1, len(f)-1).Draw(t, "cut")
				a.send(1, nil, f[:cut], f[cut:])
				a.Queues[1].Kick()
				_, _, ok := a.Queues[1].Used()
				require.True(t, ok)
				want = append(want, f)
			}
		}
		for take(); len(want) > 0; take() {
			b.offer(10, 3000) // they fit: what is out did not hold the next frame
		}
		require.Empty(t, b.Logged())
	})
}

func FuzzFrames(f *testing.F) {
	f.Add(make([]byte, 12), frame(addresses[1], addresses[0], "fuzz"), uint16(0))
	f.Add([]byte{1, 1, 54, 0, 0xB4, 5, 34, 0, 16, 0, 0, 0}, make([]byte, 100), uint16(0x0001))
	f.Fuzz(func(t *testing.T, header, data []byte, command uint16) {
		a, b := two(t, ^uint64(0))
		b.offer(5, 100)
		a.Queues[1].Add([]virtio.Buffer{a.Put(header), a.Put(data)}, nil)
		a.Queues[1].Kick()
		a.Queues[2].Add([]virtio.Buffer{a.Put([]byte{byte(command >> 8), byte(command)}), a.Put(data)}, []virtio.Buffer{a.Room(1)})
		a.Queues[2].Kick()
		require.True(t, a.Reset())
		require.Empty(t, b.Logged())
	})
}
