package pool

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

func reopened(t *testing.T, p *Pool) *Pool {
	p, err := Open(p.below)
	require.NoError(t, err)
	return p
}

func trashNames(p *Pool) (names []string) {
	for _, x := range p.Trash() {
		names = append(names, x.Name)
	}
	return names
}

func TestRestoreADeletedVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := create(t, ram.NewBytes(make([]byte, small), false))
		long := strings.Repeat("n", maxName)
		for i, name := range []string{"web", "web", long} {
			require.NoError(t, p.Import(name, 0, bytes.NewReader(fill(byte(1+i), 8192))))
			require.NoError(t, p.MoveToTrash(name))
		}
		require.Empty(t, p.Volumes())
		all, free := p.Space()
		require.Equal(t, all, free, "the trash gives way")
		require.EqualValues(t, 1, p.version)

		time.Sleep(Retention - time.Minute)
		p = reopened(t, p)
		require.ElementsMatch(t, []string{"web", "web", long[:52]}, trashNames(p))
		newest := p.Trash()[2]
		require.ErrorIs(t, p.Create(newest.ID, 512), ErrExists)
		require.NoError(t, p.Create("other", 512))
		require.ErrorIs(t, p.Restore(newest.ID, "other"), ErrExists)
		require.NoError(t, p.Restore(newest.ID, "web"))
		require.ErrorIs(t, p.Restore(newest.ID, "again"), ErrAbsent)
		p = reopened(t, p)
		require.Equal(t, fill(2, 8192), read(t, p)["web"])

		oldest := p.Trash()[0]
		time.Sleep(time.Minute)
		require.ErrorIs(t, p.Restore(oldest.ID, "late"), ErrAbsent)
		require.Empty(t, p.Trash())
		require.EqualValues(t, p.extents-2, p.unused())
	})
}

func TestRestoreWhatAShrinkCutOff(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	require.NoError(t, p.Import("a", 0, bytes.NewReader(fill(1, 16384))))
	d := use(t, p, "a")
	require.NoError(t, p.ResizeKeeping("a", 32768))
	require.Empty(t, p.Trash())
	require.NoError(t, p.ResizeKeeping("a", 4608))
	all, free := p.Space()
	require.Equal(t, all-8192, free)
	require.NoError(t, block.WriteAt(d, fill(2, 512), 0))
	require.NoError(t, p.ResizeKeeping("a", 8192))
	require.NoError(t, d.Close())

	p = reopened(t, p)
	require.Len(t, p.Trash(), 1)
	require.True(t, p.Trash()[0].Shrunk)
	require.NoError(t, p.Restore(p.Trash()[0].ID, "before"))
	c := read(t, p)
	require.Equal(t, append(fill(1, 16384), make([]byte, 16384)...), c["before"])
	require.Equal(t, bytes.Join([][]byte{fill(2, 512), fill(1, 4096), fill(0, 3584)}, nil), c["a"])
}

// TestWritesEvictTheOldestFirst: several guests write at once until the pool is full.
func TestWritesEvictTheOldestFirst(t *testing.T) {
	p := create(t, faulty.New(make([]byte, small), faulty.Options{Late: true}))
	quarter := uint64(p.extents/4) * minExtent
	for _, name := range []string{"a", "b", "c", "d"} {
		require.NoError(t, p.Import(name, 0, bytes.NewReader(fill(1, int(quarter)))))
		require.NoError(t, p.MoveToTrash(name))
	}
	require.NoError(t, p.Import("first", 0, bytes.NewReader(fill(2, int(quarter)))))
	require.Equal(t, []string{"b", "c", "d"}, trashNames(p))
	var guests sync.WaitGroup
	for i := range 3 {
		guests.Go(func() { assert.NoError(t, p.Import(fmt.Sprint("v", i), 0, bytes.NewReader(fill(3, int(quarter))))) })
	}
	guests.Wait()
	require.Empty(t, reopened(t, p).Trash())
}

func TestNewVolumesEvictTheTrash(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	require.NoError(t, p.Create("old", 512))
	require.NoError(t, p.MoveToTrash("old"))
	for i := range baseVolumes {
		require.Len(t, p.meta.state.trash, 1)
		require.NoError(t, p.Create(fmt.Sprint("v", i), 1024))
	}
	require.NoError(t, p.ResizeKeeping("v0", 512), "it shrinks also if nothing can be kept")
	require.Empty(t, reopened(t, p).Trash())
}

// TestFullPoolAfterAShrink: what a volume shares only with the trash can still be written.
func TestFullPoolAfterAShrink(t *testing.T) {
	for _, length := range []int{512, minExtent} {
		p := create(t, ram.NewBytes(make([]byte, small), false))
		all, _ := p.Space()
		require.NoError(t, p.Import("a", 2*all, bytes.NewReader(fill(1, int(all)))))
		require.NoError(t, p.ResizeKeeping("a", all))
		require.Len(t, p.Trash(), 1)
		require.NoError(t, block.WriteAt(use(t, p, "a"), fill(2, length), 0))
		require.Empty(t, p.Trash())
	}
}

// almostFull is a pool with one free extent, whose volume "a" shares all its extents with the
// trash. The last one of "a" has no place.
func almostFull(t *testing.T, below block.Disk) (p *Pool, last uint64) {
	p = create(t, below)
	all, _ := p.Space()
	require.NoError(t, p.Import("a", 2*all, bytes.NewReader(fill(1, int(all-minExtent)))))
	require.NoError(t, p.ResizeKeeping("a", all))
	return p, all - minExtent
}

// TestCopiesForTheTrashGiveWay: the write takes the last free extent to replace one that the
// trash shares, and then needs another.
func TestCopiesForTheTrashGiveWay(t *testing.T) {
	p, last := almostFull(t, ram.NewBytes(make([]byte, small), false))
	d := use(t, p, "a")
	require.NoError(t, block.WriteAt(d, fill(2, 2*minExtent), last-minExtent))
	require.NoError(t, d.Close())
	require.Equal(t, append(fill(1, int(last-minExtent)), fill(2, 2*minExtent)...), read(t, p)["a"])
}

// TestAnotherGuestsCopyGivesWay: one guest has the last free extent for a copy that only the
// trash made necessary, when another guest needs one.
func TestAnotherGuestsCopyGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &faulty.Injector{Disk: ram.NewBytes(make([]byte, small), false)}
		p, _ := almostFull(t, below)
		require.NoError(t, p.Create("b", minExtent))
		below.Hold(faulty.Reads)
		var guests sync.WaitGroup
		for _, name := range []string{"a", "b"} {
			d := use(t, p, name)
			defer d.Close()
			guests.Go(func() { assert.NoError(t, block.WriteAt(d, fill(2, 512), 0)) })
			synctest.Wait()
		}
		below.Release()
		guests.Wait()
	})
}

func TestShrinkKeepsAFragmentedVolume(t *testing.T) {
	for percent, format := range map[int]uint32{60: 2, 95: 3} {
		g := newGuests(t, 64<<20, 1)
		n := g.percent(percent)
		g.create("a", n)
		g.write("a", g.random.Perm(n))
		g.trashing("a", func() error { return g.pool.ResizeKeeping("a", uint64(n-1)*minExtent) })
		g.become("a", slices.Clone(g.model["a"][:n-1]))
		g.reopen()
		require.Len(t, g.pool.Trash(), 1)
		require.Equal(t, format, g.format())
		g.restore()
		require.Len(t, g.model, 2)
		g.reopen()
	}
}

func TestRefusedSnapshotsLeaveTheTrash(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	for i := range baseVolumes {
		require.NoError(t, p.Create(fmt.Sprint("v", i), 512))
	}
	require.NoError(t, p.MoveToTrash("v0"))
	require.ErrorIs(t, p.Snapshot(Pair{"v1", "v1@s"}, Pair{"v2", "v2@s"}), ErrVolumeLimit)
	require.Equal(t, []string{"v0"}, trashNames(reopened(t, p)))
}
