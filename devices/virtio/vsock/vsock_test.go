package vsock_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/devices/virtio"
	"ringo/devices/virtio/virtiotest"
	"ringo/devices/virtio/vsock"
)

var _ devices.Device = (*vsock.Vsock)(nil)

// Operations.
const (
	request, response, reset, shutdown, data, update, ask = 1, 2, 3, 4, 5, 6, 7
)

const cid = 7

// guest is the guest's side, which speaks packets.
type guest struct {
	*virtiotest.Driver
	device *vsock.Vsock
	rooms  map[int]virtio.Buffer
	window uint32
}

func newGuest(t virtiotest.T, buffers int) *guest { return plug(t, virtiotest.New(t), buffers) }

func plug(t virtiotest.T, m *virtiotest.Guest, buffers int) *guest {
	v, err := vsock.New(m.Host(), "vsock0", cid)
	if err != nil {
		t.Fatalf("%v", err)
	}
	g := &guest{Driver: m.Plug(1, v.Device), device: v, rooms: map[int]virtio.Buffer{}, window: 1000}
	g.Start(^uint64(0), 64)
	g.offer(buffers)
	return g
}

func (g *guest) offer(n int) {
	for range n {
		b := g.Room(300)
		g.rooms[g.Queues[0].Add(nil, []virtio.Buffer{b})] = b
	}
	g.Queues[0].Kick()
}

// packet is what a test needs of one.
type packet struct {
	op               int
	from, to, flags  uint32
	alloc, forwarded uint32
	data             string
}

func (g *guest) send(p packet) {
	le := binary.LittleEndian
	h := le.AppendUint64(nil, cid)
	h = le.AppendUint64(h, vsock.HostCID)
	h = le.AppendUint32(le.AppendUint32(h, p.from), p.to)
	h = le.AppendUint32(h, uint32(len(p.data)))
	h = le.AppendUint16(le.AppendUint16(h, 1), uint16(p.op))
	h = le.AppendUint32(h, p.flags)
	h = le.AppendUint32(le.AppendUint32(h, g.window), p.forwarded)
	g.Queues[1].Add([]virtio.Buffer{g.Put(h), g.Put([]byte(p.data))}, nil)
	g.Queues[1].Kick()
	g.Queues[1].Used()
}

// next is the next packet from the node.
func (g *guest) next() (p packet, ok bool) {
	n, written, ok := g.Queues[0].Used()
	if !ok {
		return p, false
	}
	b := g.Get(g.rooms[n])[:written]
	delete(g.rooms, n)
	le := binary.LittleEndian
	p = packet{
		op: int(le.Uint16(b[30:])), from: le.Uint32(b[16:]), to: le.Uint32(b[20:]), flags: le.Uint32(b[32:]),
		alloc: le.Uint32(b[36:]), forwarded: le.Uint32(b[40:]), data: string(b[44:]),
	}
	return p, int(le.Uint32(b[24:])) == len(p.data) && le.Uint64(b) == vsock.HostCID && le.Uint64(b[8:]) == cid
}

// expect takes a packet with that operation.
func (g *guest) expect(t *testing.T, op int) packet {
	t.Helper()
	p, ok := g.next()
	require.True(t, ok)
	require.Equal(t, op, p.op)
	return p
}

// accepted is a connection that the guest has made.
func (g *guest) accepted(t *testing.T, l *vsock.Listener, port uint32) io.ReadWriteCloser {
	g.send(packet{op: request, from: port, to: 22})
	p := g.expect(t, response)
	require.Equal(t, port, p.to)
	require.EqualValues(t, 32<<10, p.alloc)
	c, err := l.Accept()
	require.NoError(t, err)
	require.Equal(t, "2:22", c.LocalAddr().String())
	require.Equal(t, vsock.Addr{CID: cid, Port: port}, c.RemoteAddr())
	return c
}

func TestGuestConnects(t *testing.T) {
	g := newGuest(t, 40)
	g.send(packet{op: request, from: 5, to: 22})
	g.expect(t, reset)
	l, err := g.device.Listen(22)
	require.NoError(t, err)
	_, err = g.device.Listen(22)
	require.Error(t, err)
	c := g.accepted(t, l, 5)
	g.send(packet{op: data, from: 5, to: 22, data: "hello"})
	p := make([]byte, 9)
	n, err := c.Read(p)
	require.NoError(t, err)
	require.Equal(t, "hello", string(p[:n]))

	long := bytes.Repeat([]byte("0123456789"), 60)
	n, err = c.Write(long)
	require.NoError(t, err)
	require.Equal(t, 600, n)
	var got string
	for len(got) < 600 {
		got += g.expect(t, data).data
	}
	require.Equal(t, string(long), got)

	g.send(packet{op: data, from: 5, to: 22, data: "last"})
	g.send(packet{op: shutdown, from: 5, to: 22, flags: 3})
	g.expect(t, reset)
	rest, err := io.ReadAll(c)
	require.NoError(t, err)
	require.Equal(t, "last", string(rest))
	_, err = c.Write([]byte("x"))
	require.ErrorIs(t, err, io.ErrClosedPipe)
	require.NoError(t, c.Close())
	_, more := g.next()
	require.False(t, more)
	require.Empty(t, g.Logged())
}

// TestHalfClose: who has said all still hears the answer.
func TestHalfClose(t *testing.T) {
	g := newGuest(t, 40)
	l, err := g.device.Listen(22)
	require.NoError(t, err)
	c := g.accepted(t, l, 5).(*vsock.Conn)
	require.NoError(t, c.CloseWrite())
	require.EqualValues(t, 2, g.expect(t, shutdown).flags, "it sends no more, and reads on")
	require.ErrorIs(t, c.CloseWrite(), io.ErrClosedPipe)
	_, err = c.Write([]byte("x"))
	require.ErrorIs(t, err, io.ErrClosedPipe)
	g.send(packet{op: data, from: 5, to: 22, data: "answer"})
	g.send(packet{op: shutdown, from: 5, to: 22, flags: 3})
	answer, err := io.ReadAll(c)
	require.NoError(t, err)
	require.Equal(t, "answer", string(answer))
}

func TestNodeConnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuest(t, 10)
		type result struct {
			c   *vsock.Conn
			err error
		}
		dial := func(ctx context.Context) chan result {
			done := make(chan result, 1)
			go func() {
				c, err := g.device.Dial(ctx, 80)
				done <- result{c, err}
			}()
			synctest.Wait()
			return done
		}
		done := dial(t.Context())
		p := g.expect(t, request)
		g.send(packet{op: response, from: 80, to: p.from})
		r := <-done
		require.NoError(t, r.err)
		require.NoError(t, r.c.Close())
		require.EqualValues(t, 3, g.expect(t, shutdown).flags)
		g.send(packet{op: reset, from: 80, to: p.from})

		done = dial(t.Context())
		g.send(packet{op: reset, from: 80, to: g.expect(t, request).from})
		require.ErrorIs(t, (<-done).err, vsock.ErrRefused)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, (<-dial(ctx)).err, context.DeadlineExceeded)
	})
}

// TestCredit: neither side sends what the other has no room for.
func TestCredit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuest(t, 40)
		g.window = 100
		l, err := g.device.Listen(22)
		require.NoError(t, err)
		c := g.accepted(t, l, 5)
		written := make(chan error, 1)
		go func() {
			_, err := c.Write(make([]byte, 150))
			written <- err
		}()
		synctest.Wait()
		require.Len(t, g.expect(t, data).data, 100)
		_, more := g.next()
		require.False(t, more)
		g.send(packet{op: update, from: 5, to: 22, forwarded: 60})
		require.NoError(t, <-written)
		require.Len(t, g.expect(t, data).data, 50)

		g.send(packet{op: ask, from: 5, to: 22})
		require.Zero(t, g.expect(t, update).forwarded)
		for range 32 {
			g.send(packet{op: data, from: 5, to: 22, data: string(make([]byte, 1024))})
		}
		_, err = io.ReadFull(c, make([]byte, 16<<10))
		require.NoError(t, err)
		require.EqualValues(t, 16<<10, g.expect(t, update).forwarded)
		g.send(packet{op: data, from: 5, to: 22, data: string(make([]byte, 20<<10))})
		g.expect(t, reset) // too much
		_, err = io.ReadAll(c)
		require.ErrorIs(t, err, vsock.ErrReset)
	})
}

// TestNoBuffers: who writes waits for a buffer, and the guest's packets for room
// for the answers.
func TestNoBuffers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuest(t, 1)
		l, err := g.device.Listen(22)
		require.NoError(t, err)
		c := g.accepted(t, l, 5)
		written := make(chan error, 1)
		go func() {
			_, err := c.Write([]byte("waits"))
			written <- err
		}()
		synctest.Wait()
		require.Empty(t, written)
		for range 128 + 64 { // answers that wait, and packets that fill the queue
			g.send(packet{op: request, from: 1, to: 1})
		}
		refused, got := 0, ""
		for range 100 {
			g.offer(2)
			synctest.Wait()
			g.Clock.Advance(0)
			for p, ok := g.next(); ok; p, ok = g.next() {
				if p.op == reset {
					refused++
				}
				got += p.data
			}
			g.Queues[1].Used()
		}
		require.NoError(t, <-written)
		require.Equal(t, "waits", got)
		require.Equal(t, 128+64, refused)
	})
}

func TestDeadlines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGuest(t, 4)
		l, err := g.device.Listen(22)
		require.NoError(t, err)
		c := g.accepted(t, l, 5).(*vsock.Conn)
		require.NoError(t, c.SetDeadline(time.Now().Add(time.Second)))
		_, err = c.Read(make([]byte, 1))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		_, err = c.Write(make([]byte, 1))
		require.ErrorIs(t, err, os.ErrDeadlineExceeded)
		require.NoError(t, c.SetDeadline(time.Time{}))
		_, err = c.Write(make([]byte, 1))
		require.NoError(t, err)
		require.NoError(t, l.Close())
		_, err = l.Accept()
		require.Error(t, err)
	})
}

// TestMove: a guest that has moved is told that its connections are gone.
func TestMove(t *testing.T) {
	g := newGuest(t, 4)
	l, err := g.device.Listen(22)
	require.NoError(t, err)
	c := g.accepted(t, l, 5)
	require.NoError(t, g.device.Pause(t.Context()))
	other := func() *virtio.Device {
		v, err := vsock.New(g.Host(), "vsock0", cid)
		require.NoError(t, err)
		return v.Device
	}
	devtest.RoundTrip(t, g.device, other())
	devtest.Golden(t, "testdata/state-1", g.device, other())
	devtest.RoundTrip(t, g.device, g.device)
	_, err = c.Read(make([]byte, 1))
	require.ErrorIs(t, err, vsock.ErrReset)
	require.NoError(t, g.device.Resume())
	event := g.Put([]byte{1, 2, 3, 4})
	g.Queues[2].Add(nil, []virtio.Buffer{event})
	g.Queues[2].Kick()
	_, written, ok := g.Queues[2].Used()
	require.True(t, ok)
	require.EqualValues(t, 4, written)
	require.Equal(t, make([]byte, 4), g.Get(event))
	require.NoError(t, g.device.Close())
	_, err = g.device.Listen(23)
	require.Error(t, err)
}

func TestAddresses(t *testing.T) {
	h := virtiotest.New(t).Host()
	for _, bad := range []uint64{0, 2, 1<<32 - 1, 1 << 40} {
		_, err := vsock.New(h, "vsock0", bad)
		require.ErrorIs(t, err, virtio.ErrConfig)
	}
}

func FuzzPackets(f *testing.F) {
	f.Add([]byte{1, 5, 22, 0, 0, 5, 5, 22, 4, 0, 4, 5, 22, 0, 3})
	f.Fuzz(func(t *testing.T, p []byte) {
		g := newGuest(t, 20)
		l, err := g.device.Listen(22)
		require.NoError(t, err)
		for i := 0; len(p) >= 5 && i < 50; i, p = i+1, p[5:] {
			g.send(packet{op: int(p[0] % 9), from: uint32(p[1] % 4), to: 21 + uint32(p[2]%2), data: string(make([]byte, int(p[3])*50)), flags: uint32(p[4])})
		}
		require.NoError(t, l.Close())
		require.True(t, g.Reset())
	})
}

// A Write ends when the guest has taken nothing for five minutes, for want of credit or buffers.
func TestStalledGuest(t *testing.T) {
	for _, buffers := range []int{3, 40} {
		synctest.Test(t, func(t *testing.T) {
			g := newGuest(t, buffers)
			l, err := g.device.Listen(22)
			require.NoError(t, err)
			c := g.accepted(t, l, 5)
			ended := make(chan error, 1)
			go func() {
				_, err := c.Write(make([]byte, 9000))
				ended <- err
			}()
			wait := func(d time.Duration) {
				synctest.Wait()
				g.Clock.Advance(d)
				synctest.Wait()
			}
			wait(4 * time.Minute)
			g.offer(1)
			g.send(packet{op: update, from: 5, to: 22, forwarded: 100})
			wait(4 * time.Minute)
			require.Empty(t, ended, "it has taken some")
			wait(time.Minute)
			require.Len(t, ended, 1)
			require.ErrorIs(t, <-ended, vsock.ErrStalled)
		})
	}
}
