package pool

import (
	"bytes"
	"fmt"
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
		require.EqualValues(t, p.extents-2, p.state.free)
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
	for i := range maxVolumes {
		require.Len(t, p.state.trash, 1)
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
