package ram

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/memory/memorytest"
	"ringo/storage/block"
	"ringo/storage/disktest"
)

func newArena(t testing.TB, size uint64) *memorytest.Arena {
	a, err := memorytest.NewArena(size)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, a.Close(), "frames that were not given back") })
	return a
}

func TestBytesModel(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		data := bytes.Repeat([]byte{7}, rapid.IntRange(1, 64).Draw(t, "sectors")*sector)
		content := bytes.Clone(data)
		return disktest.Subject{Disk: NewBytes(data, false), Content: content}
	})
}

// TestBytesOfAnySize: a file need not fill its last sector.
func TestBytesOfAnySize(t *testing.T) {
	for _, size := range []int{1, 511, 512, 513, 1300} {
		data := bytes.Repeat([]byte{7}, size)
		d := NewBytes(data, true)
		whole := (size + sector - 1) / sector * sector
		require.EqualValues(t, whole, d.Info().Size)
		got := bytes.Repeat([]byte{9}, whole)
		r := &block.Request{Op: block.Read, Length: uint64(whole), Pieces: [][]byte{got[:100], got[100 : whole-3], got[whole-3:]}}
		require.NoError(t, block.Do(d, r))
		require.Equal(t, append(data, make([]byte, whole-size)...), got)
	}
	require.EqualValues(t, 512, NewBytes(make([]byte, 700), false).Info().Size)
}

func TestSparseModel(t *testing.T) {
	arena := newArena(t, 16<<20)
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		base := bytes.Repeat([]byte{7}, rapid.IntRange(0, 40000).Draw(t, "base"))
		before := bytes.Clone(base)
		size := (uint64(len(base))/sector + rapid.Uint64Range(1, 100).Draw(t, "more")) * sector
		d, err := NewSparse(size, base, arena)
		require.NoError(t, err)
		return disktest.Subject{Disk: d, Content: before, Check: func() {
			require.Equal(t, before, base, "the file below changed")
			require.Equal(t, arena.InUse(), d.Used())
		}}
	})
}

// TestSparseWholePages: requests of one page are checked like all others.
func TestSparseWholePages(t *testing.T) {
	d, err := NewSparse(2*page+sector, nil, newArena(t, 4<<20))
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(d, bytes.Repeat([]byte{1}, int(2*page+sector)), 0))
	twos, got := bytes.Repeat([]byte{2}, int(page)), make([]byte, page)
	require.NoError(t, block.WriteAt(d, twos, page))
	require.NoError(t, block.ReadAt(d, got, page))
	require.Equal(t, twos, got)
	require.NoError(t, block.ReadAt(d, got, sector))
	require.Equal(t, []byte{1, 2}, got[page-sector-1:][:2])
	require.ErrorIs(t, block.ReadAt(d, got, 2*page), block.ErrRange)
	require.ErrorIs(t, block.Do(d, &block.Request{Length: page, Pieces: [][]byte{got, got}}), block.ErrRange)
	require.ErrorIs(t, block.Do(d, &block.Request{Length: page, Pieces: [][]byte{got[1:]}}), block.ErrRange)
	require.NoError(t, d.Close())
	require.ErrorIs(t, block.ReadAt(d, got, 0), block.ErrGone)
}

func TestSparseStress(t *testing.T) {
	d, err := NewSparse(3<<20, bytes.Repeat([]byte{9}, 1<<20), newArena(t, 8<<20))
	require.NoError(t, err)
	disktest.Stress(t, d, 5000)
	require.NoError(t, d.Close())
}

func TestSparseGivesBack(t *testing.T) {
	d, err := NewSparse(1<<40, nil, newArena(t, 4<<20))
	require.NoError(t, err)
	far := uint64(1<<40 - 8192)
	require.NoError(t, block.WriteAt(d, bytes.Repeat([]byte{1}, 8192), far))
	require.EqualValues(t, 8192, d.Used())
	require.NoError(t, block.Do(d, &block.Request{Op: block.Discard, Offset: far - 512, Length: 4096 + 1024}))
	require.EqualValues(t, 4096, d.Used())
	require.NoError(t, d.Close())
	require.Zero(t, d.Used())
}

func TestSparseWithoutFrames(t *testing.T) {
	d, err := NewSparse(8<<20, nil, newArena(t, 2<<20))
	require.NoError(t, err)
	require.ErrorIs(t, block.WriteAt(d, make([]byte, 4<<20), 0), block.ErrNoSpace)
	require.NoError(t, block.Do(d, &block.Request{Op: block.Discard, Length: 2 << 20}))
	require.NoError(t, block.WriteAt(d, make([]byte, 1<<20), 4<<20))
	require.NoError(t, d.Close())
}

func TestRefusals(t *testing.T) {
	for _, size := range []uint64{1000, 17 << 40, 512} {
		_, err := NewSparse(size, make([]byte, 513), nil)
		require.ErrorContains(t, err, "the size must be", "%d bytes", size)
	}
	_, err := NewSparse(0, nil, nil)
	require.Error(t, err)
	file, err := NewSparse(0, bytes.Repeat([]byte{1}, 513), nil)
	require.NoError(t, err)
	got := make([]byte, 1024)
	require.NoError(t, block.ReadAt(file, got, 0))
	require.Equal(t, append(bytes.Repeat([]byte{1}, 513), make([]byte, 511)...), got)
	require.ErrorIs(t, block.WriteAt(file, got, 0), block.ErrReadOnly)
	d := NewBytes(make([]byte, 5000), true)
	require.EqualValues(t, 5120, d.Info().Size)
	require.ErrorIs(t, block.WriteAt(d, make([]byte, 512), 0), block.ErrReadOnly)
}

func BenchmarkBytes(b *testing.B) { disktest.Benchmark(b, NewBytes(make([]byte, 64<<20), false)) }

func BenchmarkSparse(b *testing.B) {
	d, err := NewSparse(64<<20, nil, newArena(b, 66<<20))
	require.NoError(b, err)
	disktest.Benchmark(b, d)
	require.NoError(b, d.Close())
}

func TestNoAllocations(t *testing.T) {
	d, err := NewSparse(1<<20, nil, newArena(t, 2<<20))
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(d, make([]byte, 1<<20), 0))
	for _, op := range []block.Op{block.Read, block.Write} {
		batch := []*block.Request{{Op: op, Offset: 4096, Length: 4096, Pieces: [][]byte{make([]byte, 4096)}, Done: disktest.Nobody{}}}
		require.Zero(t, testing.AllocsPerRun(100, func() { d.Submit(0, batch) }), op)
	}
	require.NoError(t, d.Close())
}
