package pool

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

func TestSnapshot(t *testing.T) {
	p := create(t, ram.NewBytes(fill(0xee, small), false))
	all, _ := p.Space()
	require.NoError(t, p.Create("a", 64<<10))
	a := use(t, p, "a")
	require.NoError(t, block.WriteAt(a, fill(1, 32<<10), 0))
	require.NoError(t, p.Snapshot(Pair{"a", "a@first"}))
	_, free := p.Space()
	require.Equal(t, all-32<<10, free, "a snapshot takes nothing")

	require.NoError(t, block.WriteAt(a, fill(2, 512), 5120))
	_, free = p.Space()
	require.Equal(t, all-36<<10, free, "one extent is the volume's own now")
	got, want := make([]byte, 32<<10), fill(1, 32<<10)
	s := use(t, p, "a@first")
	require.NoError(t, block.ReadAt(s, got, 0))
	require.Equal(t, want, got)
	require.ErrorIs(t, block.WriteAt(s, want, 0), block.ErrReadOnly)
	require.ErrorIs(t, p.Resize("a@first", 512), block.ErrReadOnly)
	require.NoError(t, s.Close())
	copy(want[5120:], fill(2, 512))
	require.NoError(t, block.ReadAt(a, got, 0))
	require.Equal(t, want, got)

	require.ErrorIs(t, p.Revert(Pair{"a", "a@first"}), ErrInUse)
	require.NoError(t, a.Close())
	require.NoError(t, p.Revert(Pair{"a", "a@first"}))
	_, free = p.Space()
	require.Equal(t, all-32<<10, free)
	a = use(t, p, "a")
	require.NoError(t, block.ReadAt(a, got, 0))
	require.Equal(t, fill(1, 32<<10), got)

	require.NoError(t, p.Delete("a@first"))
	require.NoError(t, block.WriteAt(a, fill(3, 32<<10), 0))
	_, free = p.Space()
	require.Equal(t, all-32<<10, free, "what nobody else has is written in its place")
	require.NoError(t, a.Close())
	require.NoError(t, p.Delete("a"))
	_, free = p.Space()
	require.Equal(t, all, free)
	require.ErrorIs(t, p.Snapshot(Pair{"a", "a@first"}), ErrAbsent)
	require.ErrorContains(t, p.Create("a@b@c", 512), "cannot name a volume")
}

// TestKeep: what was filled stays as it is.
func TestKeep(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	require.NoError(t, p.Keep("web@new+vm", 8192, func(d block.Disk) error { return block.WriteAt(d, fill(1, 512), 4096) }))
	require.ErrorIs(t, p.Keep("web@old+vm", 8192, func(block.Disk) error { return block.ErrNoSpace }), block.ErrNoSpace)
	require.Len(t, p.Volumes(), 1)
	require.True(t, p.Volumes()[0].Snapshot)
	d := use(t, p, "web@new+vm")
	require.Equal(t, [][2]uint64{{4096, 8192}}, disktest.Data(t, d))
	require.NoError(t, d.Close())
	require.ErrorIs(t, block.WriteAt(use(t, p, "web@new+vm"), fill(1, 512), 0), block.ErrReadOnly)
}

// TestAllOrNone: of several snapshots one cannot be made.
func TestAllOrNone(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	require.NoError(t, p.Create("a", 4096))
	require.NoError(t, p.Create("b", 4096))
	require.ErrorIs(t, p.Snapshot(Pair{"a", "a@1"}, Pair{"b", "b"}), ErrExists)
	require.ErrorContains(t, p.Snapshot(Pair{"a", "same@1"}, Pair{"b", "same@1"}), "two volumes")
	require.Len(t, p.Volumes(), 2)
	require.NoError(t, p.Snapshot(Pair{"a", "a@1"}, Pair{"b", "b@1"}))
	require.ErrorIs(t, p.Revert(Pair{"a", "a@1"}, Pair{"b", "b@2"}), ErrAbsent)
	require.ErrorIs(t, p.Revert(Pair{"a", "b"}), ErrAbsent, "b is no snapshot")
	require.ErrorIs(t, p.Revert(Pair{"a@1", "b@1"}), block.ErrReadOnly)
}

// TestModelWithSnapshots: a disk keeps what it must while snapshots of it come and go, and
// each keeps what the disk had.
func TestModelWithSnapshots(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		below := faulty.New(fill(0xee, 2*small), faulty.Options{Late: true, Seed: rapid.Uint64().Draw(t, "seed")})
		p := create(t, below)
		require.NoError(t, p.Create("disk", 99<<9))
		s := disktest.Subject{Disk: use(t, p, "disk")}
		kept := map[string][]byte{}
		s.Reopen = func() block.Disk {
			require.NoError(t, s.Disk.Close())
			require.NoError(t, p.Close())
			var err error
			p, err = Open(below)
			require.NoError(t, err)
			s.Disk = use(t, p, "disk")
			return s.Disk
		}
		s.Check = func() {
			p.check(t)
			for name, want := range kept {
				d, got := use(t, p, name), make([]byte, len(want))
				require.NoError(t, block.ReadAt(d, got, 0))
				require.NoError(t, d.Close())
				require.Equal(t, want, got, "snapshot %s has changed", name)
			}
			name := []string{"disk@1", "disk@2"}[rapid.IntRange(0, 1).Draw(t, "snapshot")]
			if kept[name] != nil {
				delete(kept, name)
				require.NoError(t, p.Delete(name))
				return
			}
			now := make([]byte, s.Disk.Info().Size)
			require.NoError(t, block.ReadAt(s.Disk, now, 0))
			require.NoError(t, p.Snapshot(Pair{"disk", name}))
			kept[name] = now
		}
		return s
	})
}

// TestTooManyPieces: where snapshots would leave more places than the journal can hold,
// the next one is refused, and the pool stays whole.
func TestTooManyPieces(t *testing.T) {
	below := ram.NewBytes(make([]byte, 4<<20), false)
	p := create(t, below)
	all, _ := p.Space()
	require.NoError(t, p.Create("a", all))
	a := use(t, p, "a")
	n := all / minExtent / 2
	for i := range n { // every second extent, in the wrong order
		require.NoError(t, block.WriteAt(a, fill(1, minExtent), (n-1-i)*2*minExtent))
	}
	var err error
	made := 0
	for ; err == nil && made < 100; made++ {
		err = p.Snapshot(Pair{"a", "a@" + string(rune('A'+made%26)) + string(rune('a'+made/26))})
	}
	require.ErrorIs(t, err, block.ErrNoSpace)
	require.Greater(t, made, 1)
	require.NoError(t, block.Sync(a))
	require.NoError(t, a.Close())
	require.NoError(t, p.Close())
	p, err = Open(below)
	require.NoError(t, err)
	require.Len(t, p.Volumes(), made)
	got := make([]byte, minExtent)
	require.NoError(t, block.ReadAt(use(t, p, "a"), got, 0))
	require.True(t, bytes.Equal(fill(1, minExtent), got))
}
