package pool

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

const small = 1 << 20 // bytes of a pool in tests

func create(t require.TestingT, d block.Disk) *Pool {
	require.NoError(t, Create512(d, minExtent))
	p, err := Open(d)
	require.NoError(t, err)
	return p
}

func use(t require.TestingT, p *Pool, name string) *Disk {
	d, err := p.Volume(name)
	require.NoError(t, err)
	return d
}

func fill(b byte, n int) []byte { return bytes.Repeat([]byte{b}, n) }

func TestModel(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		below := faulty.New(fill(0xee, small), faulty.Options{
			Late: true, Plain: rapid.Bool().Draw(t, "plain"), Seed: rapid.Uint64().Draw(t, "seed"),
			Sector: rapid.SampledFrom([]uint32{512, 4096}).Draw(t, "sector"),
		})
		p := create(t, below)
		require.NoError(t, p.Create("other", 64<<10))
		other := use(t, p, "other")
		require.NoError(t, block.WriteAt(other, fill(0xdd, 64<<10), 0))
		require.NoError(t, p.Create("disk", 99<<9))
		s := disktest.Subject{Disk: use(t, p, "disk")}
		s.Reopen = func() block.Disk {
			require.NoError(t, s.Disk.Close())
			require.NoError(t, other.Close())
			require.NoError(t, p.Close())
			var err error
			p, err = Open(below)
			require.NoError(t, err)
			other = use(t, p, "other")
			s.Disk = use(t, p, "disk")
			return s.Disk
		}
		s.Check = func() {
			got := make([]byte, 64<<10)
			require.NoError(t, block.ReadAt(other, got, 0))
			require.Equal(t, fill(0xdd, 64<<10), got, "another volume changed")
		}
		return s
	})
}

func TestStress(t *testing.T) {
	p := create(t, faulty.New(fill(0xee, small), faulty.Options{Late: true}))
	require.NoError(t, p.Create("disk", 200<<10))
	d := use(t, p, "disk")
	disktest.Stress(t, d, 1000)
	require.NoError(t, d.Close())
	require.NoError(t, p.Close())
}

func TestFullPool(t *testing.T) {
	below := faulty.New(make([]byte, small), faulty.Options{})
	p := create(t, below)
	all, free := p.Space()
	require.Equal(t, all, free)
	require.NoError(t, p.Create("a", 4*small))
	require.NoError(t, p.Create("b", 4*small))
	a, b := use(t, p, "a"), use(t, p, "b")
	require.NoError(t, block.WriteAt(a, fill(1, int(all)-8192), 0))
	require.ErrorIs(t, block.WriteAt(b, fill(2, 12288), 4096), block.ErrNoSpace)
	require.NoError(t, block.WriteAt(b, fill(2, 8192), 4096), "what was taken for the failed write is free again")
	require.ErrorIs(t, block.WriteAt(a, fill(3, 512), 2*small), block.ErrNoSpace)
	require.NoError(t, block.WriteAt(a, fill(4, 512), 0), "what has its place can be written")

	require.NoError(t, block.Do(a, &block.Request{Op: block.Discard, Offset: 4096, Length: 8192}))
	require.NoError(t, block.WriteAt(b, fill(5, 8192), small), "discarded space can be used at once")
	got := make([]byte, 8192)
	require.NoError(t, block.ReadAt(b, got, 4096))
	require.Equal(t, fill(2, 8192), got)
	require.Equal(t, []Info{{"a", 4 * small, all - 16384, true, false}, {"b", 4 * small, 16384, true, false}}, p.Volumes())
	_, free = p.Space()
	require.Zero(t, free)
}

func TestAdministration(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	require.NoError(t, p.Create("a", 8192))
	require.ErrorIs(t, p.Create("a", 8192), ErrExists)
	require.ErrorContains(t, p.Create("a/b", 8192), `"a/b" cannot name a volume`)
	require.ErrorContains(t, p.Create("b", 100), "multiple of 512")
	require.ErrorContains(t, p.Create("b", 1<<62), "at most")
	a := use(t, p, "a")
	_, err := p.Volume("a")
	require.ErrorIs(t, err, ErrInUse)
	require.ErrorIs(t, p.Delete("a"), ErrInUse)
	require.ErrorIs(t, p.Close(), ErrInUse)
	require.ErrorIs(t, p.Delete("b"), ErrAbsent)
	require.ErrorIs(t, p.Rename("b", "c"), ErrAbsent)
	require.ErrorIs(t, p.Resize("b", 512), ErrAbsent)
	require.NoError(t, p.Rename("a", "b"))
	require.NoError(t, a.Close())
	require.ErrorIs(t, block.WriteAt(a, fill(1, 512), 0), block.ErrGone)
	require.NoError(t, p.Delete("b"))
	require.Empty(t, p.Volumes())
}

func TestResize(t *testing.T) {
	p := create(t, ram.NewBytes(fill(0xee, small), false))
	require.NoError(t, p.Create("a", 16384))
	a := use(t, p, "a")
	require.NoError(t, block.WriteAt(a, fill(1, 16384), 0))
	calls := 0
	a.OnResize(func() { calls++ })
	require.NoError(t, p.Resize("a", 4608))
	require.ErrorIs(t, block.WriteAt(a, fill(1, 512), 4608), block.ErrRange)
	require.NoError(t, p.Resize("a", 1<<30))
	require.Equal(t, 2, calls)
	got := make([]byte, 16384)
	require.NoError(t, block.ReadAt(a, got, 0))
	require.Equal(t, append(fill(1, 4608), make([]byte, 16384-4608)...), got, "what a smaller size cut off came back")
	require.NoError(t, block.WriteAt(a, fill(1, 512), 1<<30-512))
}

func TestImport(t *testing.T) {
	p := create(t, ram.NewBytes(fill(0xee, small), false))
	_, before := p.Space()
	image := append(append(fill(1, 70000), make([]byte, 70000)...), 2)
	require.NoError(t, p.Import("a", 0, bytes.NewReader(image)))
	require.EqualValues(t, (len(image)+511)/512*512, p.Volumes()[0].Size)
	require.Less(t, p.Volumes()[0].Used, uint64(len(image)), "zeroes take no space")
	got := make([]byte, 140288)
	require.NoError(t, block.ReadAt(use(t, p, "a"), got, 0))
	require.Equal(t, append(image, make([]byte, 287)...), got)

	_, after := p.Space()
	require.Less(t, after, before)
	require.ErrorContains(t, p.Import("b", 4096, bytes.NewReader(image)), "longer than 4096")
	broken := errors.New("broken")
	for _, err := range []error{broken, io.ErrUnexpectedEOF, errors.Join(broken, io.EOF)} {
		require.ErrorIs(t, p.Import("b", 0, io.MultiReader(bytes.NewReader(image), iotest.ErrReader(err))), err)
	}
	require.ErrorIs(t, p.Import("b", 0, bytes.NewReader(fill(1, small))), block.ErrNoSpace)
	require.Len(t, p.Volumes(), 1)
	_, free := p.Space()
	require.Equal(t, after, free)
}

func TestFailedWritesLoseNothing(t *testing.T) {
	var fail bool
	broken := errors.New("broken")
	below := faulty.New(make([]byte, small), faulty.Options{Fail: func(r *block.Request) error {
		if fail && r.Op != block.Read {
			return broken
		}
		return nil
	}})
	p := create(t, below)
	require.NoError(t, p.Create("a", 64<<10))
	a := use(t, p, "a")
	require.NoError(t, block.WriteAt(a, fill(1, 4096), 0))
	fail = true
	require.ErrorIs(t, block.Sync(a), broken)
	require.ErrorIs(t, block.WriteAt(a, fill(2, 4096), 8192), broken)
	fail = false
	require.NoError(t, block.Sync(a))
	again, err := Open(ram.NewBytes(below.AfterCut(), false))
	require.NoError(t, err)
	got := make([]byte, 12288)
	require.NoError(t, block.ReadAt(use(t, again, "a"), got, 0))
	require.Equal(t, append(fill(1, 4096), make([]byte, 8192)...), got)
}

func TestNoAllocations(t *testing.T) {
	if disktest.Race {
		t.Skip("the race detector allocates")
	}
	p := create(t, ram.NewBytes(make([]byte, small), false))
	require.NoError(t, p.Create("a", 64<<10))
	a := use(t, p, "a")
	require.NoError(t, block.WriteAt(a, fill(1, 64<<10), 0))
	for _, op := range []block.Op{block.Read, block.Write} {
		batch := []*block.Request{{Op: op, Offset: 2048, Length: 8192, Pieces: [][]byte{make([]byte, 8192)}, Done: disktest.Nobody{}}}
		require.Less(t, testing.AllocsPerRun(1000, func() { a.Submit(0, batch) }), 0.1, op)
	}
}

func BenchmarkRead(b *testing.B) {
	below := ram.NewBytes(make([]byte, 72<<20), false)
	require.NoError(b, Create(below, 0))
	p, err := Open(below)
	require.NoError(b, err)
	require.NoError(b, p.Create("disk", 64<<20))
	disktest.Benchmark(b, use(b, p, "disk"))
}

func TestPlans(t *testing.T) {
	for size, want := range map[uint64]string{1 << 10: "too small", 1 << 50: "choose larger"} {
		_, err := plan(size, minExtent, [16]byte{})
		require.ErrorContains(t, err, want)
	}
	_, err := plan(1<<30, 5000, [16]byte{})
	require.ErrorContains(t, err, "power of two")
	for shift := range 24 {
		size := uint64(small) << shift
		l, err := plan(size, DefaultExtent(size), [16]byte{})
		if err != nil {
			require.Less(t, size, uint64(2<<20), "%v", err)
			continue
		}
		require.LessOrEqual(t, l.at(l.extents-1)+l.extent, l.areaOffset(0, 1))
		require.Equal(t, l.size-unit, l.areaOffset(1, 1)+uint64(l.area)*unit)
		require.LessOrEqual(t, l.areaOffset(1, 0)+uint64(l.area)*unit, l.first)
		require.Less(t, 4*uint64(l.area)*unit, max(size/400, 1<<20), "metadata of %d bytes", size)
	}
}

// TestWorstState fills a journal with the most that a state can take.
func TestWorstState(t *testing.T) {
	l, err := plan(4<<20, minExtent, [16]byte{})
	require.NoError(t, err)
	s := emptyState(&l)
	for id := range uint32(baseVolumes) {
		name := strings.Repeat("n", maxName-4) + string([]byte{'0' + byte(id>>9), '0' + byte(id>>6&7), '0' + byte(id>>3&7), '0' + byte(id&7)})
		require.NoError(t, s.define(nil, id, 1<<30, 0, name))
	}
	for e := range l.extents {
		require.NoError(t, s.claim(s.volumes[e%baseVolumes], 2*e, e, 1, false))
	}
	require.Less(t, len(s.dump().blocks), int(l.area)-8)
}
