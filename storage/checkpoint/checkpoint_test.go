package checkpoint

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/testkit/alloctest"
)

// taken is what a restored VM gets.
type taken struct {
	memory map[memory.GPA][]byte
	disk   []byte
}

func (t *taken) Memory(at memory.GPA, p []byte) error {
	t.memory[at] = bytes.Clone(p)
	return nil
}

func (t *taken) Disk(_ int, at uint64, p []byte) error {
	copy(t.disk[at:], p)
	return nil
}

func (t *taken) ZeroDisk(_ int, at, n uint64) error {
	clear(t.disk[at : at+n])
	return nil
}

var about = About{
	VM: "web", Made: time.Unix(1e9, 0).UTC(), Definition: "name: web\n", Files: map[string]string{"vmlinuz": "00"},
	Volumes: map[string]string{"main/web": "main/web@new"}, Memory: 8 << 20, Ran: true, Disks: map[int]uint64{1: 3 << 20},
}

func disk(t testing.TB, a *About) block.Disk {
	arena, err := memorytest.NewArena(64 << 20)
	require.NoError(t, err)
	d, err := ram.NewSparse(a.Size(), nil, arena)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, d.Close())
		require.NoError(t, arena.Close())
	})
	return d
}

func page1(b byte) []byte { return bytes.Repeat([]byte{b}, page) }

func TestRoundTrip(t *testing.T) {
	d := disk(t, &about)
	f := New(d, about)
	require.NoError(t, f.Memory(0x3000, page1(1)))
	require.NoError(t, f.Memory(0x5000, page1(2)))
	require.NoError(t, f.Memory(0x3000, page1(3)), "the last one counts")
	require.NoError(t, f.ZeroMemory(0x5000, page))
	require.NoError(t, f.Memory(4<<30, page1(4)), "memory above the gap")
	require.NoError(t, f.Disk(1, 2<<20, page1(5)))
	require.ErrorIs(t, f.Disk(0, 0, page1(5)), block.ErrRange)
	require.ErrorIs(t, f.Disk(1, 3<<20, page1(5)), block.ErrRange)
	require.ErrorIs(t, f.Memory(4<<30+8<<20, page1(5)), block.ErrRange)
	_, err := Open(d)
	require.ErrorIs(t, err, ErrNone, "it is not finished")
	require.NoError(t, f.Finish([]byte("state")))

	f, err = Open(d)
	require.NoError(t, err)
	want := about
	want.State = 5
	require.Equal(t, want, f.About)
	got := &taken{map[memory.GPA][]byte{}, make([]byte, 3<<20)}
	last := uint64(0)
	state, err := f.Restore(got, func(n uint64) error {
		last = n
		return nil
	})
	require.NoError(t, err)
	require.Equal(t, "state", string(state))
	require.Equal(t, map[memory.GPA][]byte{0x3000: page1(3), 4 << 30: page1(4)}, got.memory)
	require.Equal(t, page1(5), got.disk[2<<20:][:page])
	require.NotZero(t, last)
}

func TestRAMDiskOn4Kn(t *testing.T) {
	a := about
	a.Disks = map[int]uint64{1: page + 512}
	d := faulty.WithSector(disk(t, &a), 4096)
	f := New(d, a)
	want := append(make([]byte, page), bytes.Repeat([]byte{5}, 512)...)
	require.NoError(t, f.ZeroDisk(1, 0, page+512))
	require.NoError(t, f.Disk(1, page, want[page:]))
	require.NoError(t, f.Memory(4<<30, page1(4)))
	require.NoError(t, f.Finish([]byte("state")))
	f, err := Open(d)
	require.NoError(t, err)
	got := &taken{map[memory.GPA][]byte{}, make([]byte, len(want))}
	_, err = f.Restore(got, func(uint64) error { return nil })
	require.NoError(t, err)
	require.Equal(t, want, got.disk)
	require.Equal(t, map[memory.GPA][]byte{4 << 30: page1(4)}, got.memory)
}

func TestHotAddedMemory(t *testing.T) {
	plain, err := about.Header()
	require.NoError(t, err)
	require.EqualValues(t, 1, plain[12], "older versions read it")

	a := about
	a.MemoryEnd = 6 << 30
	b, err := a.Header()
	require.NoError(t, err)
	golden, err := os.ReadFile("testdata/header-2")
	require.NoError(t, err)
	require.Equal(t, golden, b)

	d := disk(t, &a)
	f := New(d, a)
	require.NoError(t, f.Memory(6<<30-page, page1(1)))
	require.NoError(t, f.Disk(1, 0, page1(2)))
	require.NoError(t, f.Finish(nil))
	f, err = Open(d)
	require.NoError(t, err)
	got := &taken{map[memory.GPA][]byte{}, make([]byte, 3<<20)}
	_, err = f.Restore(got, func(uint64) error { return nil })
	require.NoError(t, err)
	require.Equal(t, map[memory.GPA][]byte{6<<30 - page: page1(1)}, got.memory)
}

// TestDamaged: each byte of the header and of the description is watched.
func TestDamaged(t *testing.T) {
	a := About{VM: "web", Definition: "name: web\n"}
	data := make([]byte, a.Size())
	require.NoError(t, New(ram.NewBytes(data, false), a).Finish(nil))
	for at := range head + 60 {
		data[at] ^= 0x40
		_, err := Open(ram.NewBytes(data, false))
		require.Error(t, err, "byte %d", at)
		data[at] ^= 0x40
	}
	_, err := Open(ram.NewBytes(data, false))
	require.NoError(t, err)
	_, err = Open(ram.NewBytes(data[:4096], false))
	require.ErrorIs(t, err, ErrNone)
}

func FuzzOpen(f *testing.F) {
	b, err := about.Header()
	require.NoError(f, err)
	f.Add(b[head:])
	f.Fuzz(func(t *testing.T, text []byte) {
		defer alloctest.Watch(t, 4<<20+100*len(text))()
		if len(text) > stateAt-head {
			return
		}
		data := make([]byte, stateAt)
		copy(data, header(Version, text))
		copy(data[head:], text)
		_, _ = Open(ram.NewBytes(data, false))
	})
}
