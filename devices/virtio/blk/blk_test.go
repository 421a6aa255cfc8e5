package blk_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/devices/virtio"
	"ringo/devices/virtio/blk"
	"ringo/devices/virtio/virtiotest"
	"ringo/storage/block"
)

// Types and status of requests, and feature bits.
const (
	in, out, flush, getID, discard, zeroes = 0, 1, 4, 8, 11, 13

	ok, ioError, unsupported = 0, 1, 2

	all = ^uint64(virtio.FeaturePacked | virtio.FeatureEvent)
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

type rig struct {
	*virtiotest.Driver
	disk   *disk
	device *virtio.Device
}

func newRig(t virtiotest.T, features uint64, change func(*blk.Config, *disk)) *rig {
	g := virtiotest.New(t)
	r := &rig{disk: newDisk(1 << 20)}
	c := blk.Config{Name: "disk0", Disk: r.disk, Queues: 2}
	if change != nil {
		change(&c, r.disk)
	}
	d, err := blk.New(g.Host(), c)
	if err != nil {
		t.Fatalf("%v", err)
	}
	r.device = d
	r.Driver = g.Plug(2, d)
	r.Start(features, 64)
	return r
}

// call is a request that was sent.
type call struct {
	chain  int
	status virtio.Buffer
}

// send makes a request available; data is read by the device, or written if the
// type says so.
func (r *rig) send(q int, kind uint32, sector uint64, data ...virtio.Buffer) call {
	h := binary.LittleEndian.AppendUint32(nil, kind)
	h = binary.LittleEndian.AppendUint64(append(h, 0, 0, 0, 0), sector)
	c := call{status: r.Put([]byte{0xFF})}
	read, written := []virtio.Buffer{r.Put(h)}, []virtio.Buffer{c.status}
	if kind == in || kind == getID {
		written = append(data, c.status)
	} else {
		read = append(read, data...)
	}
	c.chain = r.Queues[q].Add(read, written)
	return c
}

// do sends one request and waits for its status.
func (r *rig) do(t require.TestingT, kind uint32, sector uint64, data ...virtio.Buffer) byte {
	c := r.send(0, kind, sector, data...)
	r.Queues[0].Kick()
	chain, written, done := r.Queues[0].Used()
	require.True(t, done)
	require.Equal(t, c.chain, chain)
	status := r.Get(c.status)[0]
	if kind == in && status == ok {
		require.Equal(t, virtio.Len(data)+1, uint64(written))
	}
	return status
}

// ranges is the data of a request to discard or to zero.
func (r *rig) ranges(sector uint64, n, flags uint32) virtio.Buffer {
	p := binary.LittleEndian.AppendUint64(nil, sector)
	p = binary.LittleEndian.AppendUint32(p, n)
	return r.Put(binary.LittleEndian.AppendUint32(p, flags))
}

func TestRequests(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features, nil)
		text := bytes.Repeat([]byte("sector! "), 64)
		require.EqualValues(t, ok, r.do(t, out, 3, r.Put(text[:100]), r.Put(text[100:])))
		require.Equal(t, text, r.disk.data[3*512:4*512])
		require.False(t, r.disk.last.FUA)
		a, b := r.Room(500), r.Room(524)
		require.EqualValues(t, ok, r.do(t, in, 3, a, b))
		require.Equal(t, text, append(r.Get(a), r.Get(b)...)[:512])
		require.EqualValues(t, ok, r.do(t, flush, 0))
		require.Equal(t, block.Flush, r.disk.last.Op)
		require.EqualValues(t, ok, r.do(t, zeroes, 0, r.ranges(3, 1, 1)))
		require.True(t, r.disk.last.Unmap)
		require.Equal(t, make([]byte, 512), r.disk.data[3*512:4*512])
		require.EqualValues(t, ok, r.do(t, discard, 0, r.ranges(8, 16, 0)))
		require.EqualValues(t, 16*512, r.disk.last.Length)
		id := r.Room(20)
		require.EqualValues(t, ok, r.do(t, getID, 0, id))
		require.Equal(t, "serial of the disk\x00\x00", string(r.Get(id)))
		short := r.Room(6)
		require.EqualValues(t, ok, r.do(t, getID, 0, short))
		require.Equal(t, "serial", string(r.Get(short)))
		require.Empty(t, r.Logged())
	})
}

func TestRefusedRequests(t *testing.T) {
	r := newRig(t, ^uint64(0), nil)
	sector := r.Room(512)
	for name, c := range map[string]struct {
		kind   uint32
		sector uint64
		data   virtio.Buffer
		want   byte
	}{
		"behind the end":        {in, 2048, sector, ioError},
		"far behind the end":    {in, 1 << 60, sector, ioError},
		"half a sector":         {out, 0, r.Room(100), ioError},
		"unknown":               {99, 0, sector, unsupported},
		"secure erase":          {14, 0, r.ranges(0, 1, 0), unsupported},
		"discard with a flag":   {discard, 0, r.ranges(0, 1, 1), unsupported},
		"zeroes, unknown flag":  {zeroes, 0, r.ranges(0, 1, 2), unsupported},
		"zeroes behind the end": {zeroes, 0, r.ranges(2047, 2, 0), ioError},
		"two ranges":            {zeroes, 0, r.Room(32), ioError},
		"more than is told":     {discard, 0, r.ranges(0, 1<<18+1, 0), ioError},
	} {
		require.Equal(t, c.want, r.do(t, c.kind, c.sector, c.data), name)
	}
	r.disk.err = block.ErrMedium
	require.EqualValues(t, ioError, r.do(t, in, 0, sector))
	require.Empty(t, r.Logged())

	r.Queues[0].Add([]virtio.Buffer{r.Room(8)}, []virtio.Buffer{sector})
	r.Queues[0].Kick()
	require.Len(t, r.Logged(), 1, "half a header")
}

// TestOneSubmitForANotification: the disk gets all at once, and the driver one
// interrupt.
func TestOneSubmitForANotification(t *testing.T) {
	each(t, func(t *testing.T, features uint64) {
		r := newRig(t, features, nil)
		for range 20 {
			r.send(1, in, 0, r.Room(512))
		}
		r.Queues[1].WantInterrupt()
		r.Queues[1].Kick()
		require.Equal(t, 1, r.disk.submits)
		require.Equal(t, 1, r.QueueInterrupts(1))
	})
}

func TestConfiguration(t *testing.T) {
	r := newRig(t, ^uint64(0), func(c *blk.Config, d *disk) {
		d.info.Sector = 4096
		c.Serial = "own"
	})
	require.EqualValues(t, 2048, r.Config(0, 8))
	require.EqualValues(t, 126, r.Config(0x0C, 4))
	require.EqualValues(t, 4096, r.Config(0x14, 4))
	require.EqualValues(t, 0, r.Config(0x18, 1), "a physical block is a logical one")
	require.EqualValues(t, 2, r.Config(0x22, 2))
	require.EqualValues(t, 8, r.Config(0x2C, 4), "alignment of discards")
	id := r.Room(20)
	r.do(t, getID, 0, id)
	require.Equal(t, "own", string(r.Get(id)[:3]))

	require.EqualValues(t, 1, r.Config(0x20, 1))
	r.SetConfig(0x20, 1, 0)
	r.do(t, out, 0, r.Room(4096))
	require.True(t, r.disk.last.FUA, "write through")

	r.disk.info.Size = 1 << 19
	r.disk.resized()
	require.Equal(t, 1, r.ConfigInterrupts())
	require.EqualValues(t, 1024, r.Config(0, 8))
	require.NoError(t, r.device.Pause(t.Context()))
	r.disk.resized()
	require.Zero(t, r.ConfigInterrupts())
	require.NoError(t, r.device.Resume())
	require.Equal(t, 1, r.ConfigInterrupts(), "told when the VM goes on")
	require.NoError(t, r.device.Close())
	require.Nil(t, r.disk.resized)
}

// TestWithoutFlush: a driver that cannot flush needs writes that are stable.
func TestWithoutFlush(t *testing.T) {
	r := newRig(t, 0, nil)
	r.do(t, out, 0, r.Room(512))
	require.True(t, r.disk.last.FUA)
	require.EqualValues(t, unsupported, r.do(t, discard, 0, r.ranges(0, 1, 0)))
}

func TestReadOnly(t *testing.T) {
	r := newRig(t, ^uint64(0), func(_ *blk.Config, d *disk) { d.info.ReadOnly = true })
	require.NotZero(t, r.Features&(1<<5))
	require.Zero(t, r.Features&(1<<13|1<<14))
	require.EqualValues(t, ioError, r.do(t, out, 0, r.Room(512)))
	require.EqualValues(t, ok, r.do(t, in, 0, r.Room(512)))
}

func TestNewRefuses(t *testing.T) {
	h := virtiotest.New(t).Host()
	for _, c := range []blk.Config{
		{Queues: 0}, {Queues: 17}, {Queues: 1, Serial: "more than twenty bytes"},
	} {
		c.Disk = newDisk(512)
		_, err := blk.New(h, c)
		require.ErrorIs(t, err, virtio.ErrConfig)
	}
	h.Features = virtio.FeatureSet{}
	_, err := blk.New(h, blk.Config{Name: "d", Disk: newDisk(512), Queues: 1})
	require.ErrorContains(t, err, "no virtio transport")
}

// TestLikeADisk: whatever requests come, on either queue and done in any order,
// the disk is an array of bytes.
func TestLikeADisk(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		features := rapid.SampledFrom([]uint64{all, all | virtio.FeatureEvent, all | virtio.FeaturePacked, ^uint64(0)}).Draw(t, "features")
		r := newRig(t, features, nil)
		r.disk.slow = true
		want := make([]byte, 64*512)
		pick := func(n int, name string) int { return rapid.IntRange(0, n).Draw(t, name) }
		for range pick(15, "rounds") {
			type expected struct {
				call
				in   []virtio.Buffer
				want []byte
			}
			var sent []expected
			for first := 0; first < 56; first += 8 { // requests of a round do not overlap
				n, q := 1+pick(7, "sectors"), pick(1, "queue")
				p, e := want[first*512:(first+n)*512], expected{}
				switch pick(3, "what") {
				case 0:
					copy(p, bytes.Repeat([]byte{byte(pick(255, "byte"))}, len(p)))
					cut := pick(len(p)-1, "cut") + 1
					e.call = r.send(q, out, uint64(first), r.Put(p[:cut]), r.Put(p[cut:]))
				case 1:
					clear(p)
					e.call = r.send(q, zeroes, 0, r.ranges(uint64(first), uint32(n), 0))
				default:
					cut := pick(len(p)-1, "cut") + 1
					e.in, e.want = []virtio.Buffer{r.Room(cut), r.Room(len(p) - cut)}, bytes.Clone(p)
					e.call = r.send(q, in, uint64(first), e.in...)
				}
				sent = append(sent, e)
			}
			r.Queues[0].Kick()
			r.Queues[1].Kick()
			r.disk.work(func(n int) int { return pick(n-1, "next") })
			back := 0
			for _, q := range r.Queues {
				for _, _, done := q.Used(); done; _, _, done = q.Used() {
					back++
				}
			}
			require.Equal(t, len(sent), back)
			for _, e := range sent {
				require.EqualValues(t, ok, r.Get(e.status)[0])
				var got []byte
				for _, b := range e.in {
					got = append(got, r.Get(b)...)
				}
				require.True(t, bytes.Equal(e.want, got))
			}
		}
		require.Equal(t, want, r.disk.data[:len(want)])
	})
}

func FuzzRequests(f *testing.F) {
	f.Add(uint8(0), uint32(1), uint64(2), uint16(512), []byte("data"))
	f.Add(uint8(1), uint32(13), uint64(0), uint16(16), make([]byte, 16))
	f.Fuzz(func(t *testing.T, mode uint8, kind uint32, sector uint64, room uint16, data []byte) {
		r := newRig(t, []uint64{all, ^uint64(0)}[mode%2], nil)
		h := binary.LittleEndian.AppendUint32(nil, kind)
		h = binary.LittleEndian.AppendUint64(append(h, 0, 0, 0, 0), sector)
		r.Queues[0].Add([]virtio.Buffer{r.Put(append(h, data...))}, []virtio.Buffer{r.Room(int(room))})
		r.Queues[0].Kick()
		_, _, done := r.Queues[0].Used()
		require.Equal(t, room != 0, done)
		require.True(t, r.Reset())
	})
}
