package blk

import (
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/drivers/virtio/virtiotest"
	"ringo/storage/block"
)

// fake is a block device over memory.
type fake struct {
	*virtiotest.Device
	m       *pcitest.Machine
	data    []byte
	swallow int
	broken  byte // status of the next requests
	count   [16]int
}

func newFake() *fake {
	m := pcitest.New()
	f := &fake{Device: virtiotest.New(m, 2, 2), m: m, data: make([]byte, 2<<20)}
	f.Config = make([]byte, 0x40)
	binary.LittleEndian.PutUint64(f.Config, uint64(len(f.data)/512))
	binary.LittleEndian.PutUint32(f.Config[cfgSegments:], 30)
	binary.LittleEndian.PutUint16(f.Config[cfgQueues:], 2)
	binary.LittleEndian.PutUint32(f.Config[cfgDiscardMost:], 64)
	binary.LittleEndian.PutUint32(f.Config[cfgZeroesMost:], 32)
	f.Config[cfgExponent] = 3
	f.Features = wanted&^featureReadOnly | 1<<28 | 1<<29
	f.Serve = f.serve
	return f
}

func (f *fake) open(t *testing.T) *Disk {
	f.m.Plug(pci.Address{Device: 5}, f.Function)
	d := pci.Scan(f.m)[0]
	require.True(t, Match(d))
	disk, err := Open(d)
	require.NoError(t, err)
	return disk
}

func (f *fake) serve(_ int, in, out [][]byte) int {
	if f.swallow > 0 {
		f.swallow--
		return -1
	}
	kind, at := binary.LittleEndian.Uint32(in[0]), binary.LittleEndian.Uint64(in[0][8:])*512
	f.count[kind]++
	status := &out[len(out)-1][0]
	*status = f.broken
	if f.broken != 0 {
		return 1
	}
	switch kind {
	case typeIn:
		for _, p := range out[:len(out)-1] {
			at += uint64(copy(p, f.data[at:]))
		}
	case typeOut:
		for _, p := range in[1:] {
			at += uint64(copy(f.data[at:], p))
		}
	case typeID:
		copy(out[0], "disk-7")
	case typeDiscard, typeZeroes:
		at, n := binary.LittleEndian.Uint64(in[1])*512, uint64(binary.LittleEndian.Uint32(in[1][8:]))*512
		clear(f.data[at : at+n])
	}
	return 1
}

func TestDisk(t *testing.T) {
	for _, features := range []uint64{0, 1 << 28, 1 << 29, 1<<28 | 1<<29} {
		f := newFake()
		f.Features = f.Features&^(3<<28) | features
		if features != 0 {
			f.Function.AddMSIX(3, 4)
		}
		d := f.open(t)
		i := d.Info()
		require.Equal(t, block.Info{
			Size: 2 << 20, Sector: 512, Physical: 4096, Queues: i.Queues, Cache: true, Discard: true, Zeroes: true, Model: "virtio disk", Serial: "disk-7",
		}, i)
		use(t, d)
		require.NoError(t, d.Reset())
		use(t, d)
		require.NotZero(t, f.count[typeFlush])
		require.NoError(t, block.Do(d, &block.Request{Op: block.Discard, Length: 1 << 20}))
		require.NoError(t, block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: 1 << 20, Length: 1 << 20}))
		require.Equal(t, make([]byte, 2<<20), f.data)
		require.Equal(t, 32, f.count[typeDiscard])
		f.broken = statusUnsupported
		require.ErrorIs(t, block.Sync(d), block.ErrUnsupported)
		f.broken = 1
		require.ErrorIs(t, block.Sync(d), block.ErrMedium)
		require.NoError(t, d.Close())
		require.Zero(t, f.m.Mem.Blocks())
		f.m.Close()
	}
}

// use writes and reads from several goroutines, in requests larger than the queue.
func use(t *testing.T, d *Disk) {
	var wg sync.WaitGroup
	for part := range 4 {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(uint64(part), 1))
			for range 20 {
				n := 512 * (1 + r.IntN(600))
				in, out := make([]byte, n), make([]byte, n)
				for i := 0; i < n; i += 9 {
					in[i] = byte(r.Uint32())
				}
				at := uint64(part) << 19
				if err := block.Do(d, &block.Request{Op: block.Write, Offset: at, Length: uint64(n), Pieces: [][]byte{in[:7], in[7:]}, FUA: part == 0}); err != nil {
					t.Error(err)
				}
				if err := block.ReadAt(d, out, at); err != nil {
					t.Error(err)
				}
				if string(in) != string(out) {
					t.Errorf("%d bytes at %d came back changed", n, at)
				}
			}
		})
	}
	wg.Wait()
}

// TestNoAnswer: a device that loses a request is reset and gets it again.
func TestNoAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFake()
		d := f.open(t)
		resets := f.Resets()
		f.swallow = 3
		b := make([]byte, 512)
		for range 4 {
			require.NoError(t, block.ReadAt(d, b, 0))
		}
		require.Greater(t, f.Resets(), resets)
		f.swallow = 1 << 30
		f.m.Unplug(pci.Address{Device: 5})
		require.ErrorIs(t, block.ReadAt(d, b, 0), block.ErrGone)
		require.NoError(t, d.Close())
		require.Zero(t, f.m.Mem.Blocks())
		f.m.Close()
	})
}

// TestOld: devices from before version 1 are refused with a reason.
func TestOld(t *testing.T) {
	m := pcitest.New()
	m.Plug(pci.Address{Device: 5}, pcitest.NewFunction(0x1af4, 0x1001, 0x010000))
	_, err := Open(pci.Scan(m)[0])
	require.ErrorContains(t, err, "before version 1")
}
