package mirror

import (
	"bytes"
	"errors"
	"flag"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/ram"
)

var update = flag.Bool("update", false, "write the golden files")

const (
	size   = 64 << 10
	region = 4096
)

// copyOf is a leg in memory.
type copyOf struct {
	Leg
	data, bits []byte
}

func newCopy() *copyOf {
	c := &copyOf{data: make([]byte, size), bits: make([]byte, pageSize)}
	c.Leg = Leg{Data: ram.NewBytes(c.data, false), Bitmap: ram.NewBytes(c.bits, false), Distance: func() int { return 0 }}
	return c
}

func open(legs ...*copyOf) *Mirror {
	var m *Mirror
	m = New(Config{ID: 7, Sector: 512, Region: region, BitmapBytes: pageSize, Drop: func(l *Leg, _ error) error {
		m.Detach(l)
		return nil
	}})
	for _, l := range legs {
		m.Attach(&l.Leg, true)
	}
	m.SetSize(size)
	return m
}

func tracking(t require.TestingT, legs ...*copyOf) *Mirror {
	m := open(legs...)
	require.NoError(t, errors.Join(m.Track(), m.Prepare(size)))
	return m
}

func put(t *testing.T, m *Mirror, regions ...uint64) {
	for _, r := range regions {
		require.NoError(t, block.WriteAt(m, bytes.Repeat([]byte{1}, 512), r*region))
	}
}

// whole is a mirror as its private pool uses it: that writes zeroes as data, and closes the legs.
type whole struct {
	*Mirror
	copies []*copyOf
}

func (w *whole) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		if info := w.Info(); r.Op == block.WriteZeroes && info.Check(r) == nil {
			r.Finish(block.WriteAt(w.Mirror, make([]byte, r.Length), r.Offset), false)
		} else {
			w.Mirror.Submit(queue, []*block.Request{r})
		}
	}
}

func (w *whole) Close() (err error) {
	for _, c := range w.copies {
		err = errors.Join(err, c.Data.Close())
	}
	return err
}

func TestMirrorIsADisk(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		legs := []*copyOf{newCopy(), newCopy(), newCopy()}[:rapid.IntRange(1, 3).Draw(t, "legs")]
		m := open(legs...)
		if len(legs) > 1 {
			m = tracking(t, legs...)
		}
		return disktest.Subject{Disk: &whole{m, legs}, Content: make([]byte, size), Check: func() {
			require.True(t, bytes.Equal(legs[0].data, legs[len(legs)-1].data))
		}}
	})
}

type completions chan error

func (c completions) Complete(r *block.Request, _ bool) { c <- r.Err }

func TestRequestsAllocateNothing(t *testing.T) {
	if disktest.Race {
		t.Skip("the race detector allocates")
	}
	const large = 2 * maxAtOnce
	a, b := newCopy(), newCopy()
	for _, c := range []*copyOf{a, b} {
		c.data = make([]byte, large)
		c.Data = ram.NewBytes(c.data, false)
	}
	m := tracking(t, a, b)
	m.SetSize(large)
	for _, n := range []int{512, large} {
		data, read, done := bytes.Repeat([]byte{2}, n), make([]byte, n), make(completions, 1)
		batch := []*block.Request{
			{Op: block.Write, Length: uint64(n), Pieces: [][]byte{data}, Done: done},
			{Op: block.Read, Length: uint64(n), Pieces: [][]byte{read}, Done: done},
		}
		require.Zero(t, testing.AllocsPerRun(200, func() {
			for i := range batch {
				m.Submit(0, batch[i:i+1])
				if <-done != nil {
					t.Fail()
				}
			}
		}), "%d bytes", n)
		require.True(t, bytes.Equal(data, b.data[:n]) && bytes.Equal(data, read))
	}
}

func TestResyncUnderLoad(t *testing.T) {
	a, b := newCopy(), newCopy()
	m := tracking(t, a)
	put(t, m, 0, 5)
	m.Attach(&b.Leg, false)
	done := make(chan error)
	go func() { done <- m.Resync(&b.Leg, size, false, func(_, _ uint64) error { return nil }) }()
	require.NoError(t, block.WriteAt(m, make([]byte, size), 0))
	disktest.Stress(t, m, 300)
	require.NoError(t, <-done)
	require.Equal(t, a.data, b.data)
	require.Equal(t, a.bits, b.bits)
}

func TestGoldenBitmap(t *testing.T) {
	a, b := newCopy(), newCopy()
	m := tracking(t, a, b)
	put(t, m, 0, 3)
	require.NoError(t, m.Sweep())
	put(t, m, 3, 9)
	require.NoError(t, m.Sweep())
	disktest.Golden(t, "bitmap-1", b.bits, *update)

	m = open(a, b)
	require.NoError(t, m.Load(size, true))
	require.Equal(t, []uint64{3, 9}, m.unequal.list())
	a.bits[0]++
	b.bits[0]++
	m = open(a, b)
	require.NoError(t, m.Load(size, true))
	require.Len(t, m.unequal.list(), size/region, "without a valid checksum all regions are marked")
}

func TestEqualizingStaysWithinTheSize(t *testing.T) {
	a, b := newCopy(), newCopy()
	put(t, tracking(t, a, b), 3)
	a.data[3*region], a.data[3*region+1024] = 2, 2
	m := open(a, b)
	require.NoError(t, m.Load(size, true))
	m.SetSize(3*region + 1024)
	require.NoError(t, m.Equalize(func(_, _ uint64) error { return nil }))
	require.EqualValues(t, 2, b.data[3*region])
	require.Zero(t, b.data[3*region+1024], "another volume may have that slab by now")
}
