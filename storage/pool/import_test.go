package pool

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// TestImportOfALongHole: the changes of size do not pile up in memory.
func TestImportOfALongHole(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	d, err := p.begin("a", 0)
	require.NoError(t, err)
	defer d.Close()
	require.NoError(t, d.fill(bytes.NewReader(make([]byte, 32<<20)), 0))
	require.LessOrEqual(t, len(p.meta.pending.blocks), maxPendingBlocks)
}

// TestImportPastTheLargestSize: Open would refuse a journal with such a volume.
func TestImportPastTheLargestSize(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	d, err := p.begin("a", maxExtents*minExtent)
	require.NoError(t, err)
	defer d.Close()
	require.ErrorIs(t, d.grow(maxExtents*minExtent+512), block.ErrRange)
	require.NoError(t, p.commits.commit())
	reopened(t, p)
}

// TestStagedFilesNeverStay, whether they are used, refused, or the power goes at any write.
func TestStagedFilesNeverStay(t *testing.T) {
	empty := make([]byte, small)
	require.NoError(t, Create(ram.NewBytes(empty, false), minExtent))
	file := fill(1, 3*minExtent)
	unpack := func(p *Pool, name string, result error) error {
		return p.Stage(name, 4*minExtent, bytes.NewReader(file), func(d block.Disk) error {
			require.ErrorIs(t, p.MoveToTrash(d.Info().Serial), ErrInUse)
			if result != nil {
				return result
			}
			return p.Import(name, 0, io.NewSectionReader(block.Reader(d), 0, int64(len(file))))
		})
	}
	for cut, done := 1, false; !done; cut++ {
		d := faulty.New(empty, faulty.Options{CutAt: cut, Seed: uint64(cut)})
		p, err := Open(d)
		done = err == nil && unpack(p, "a", nil) == nil
		p, err = Open(ram.NewBytes(d.AfterCut(), false))
		require.NoError(t, err)
		if got := read(t, p); done || len(got) > 0 {
			require.Equal(t, content{"a": file}, got, "cut at %d", cut)
		}
		before, refusal := p.unused(), errors.New("refused")
		require.ErrorIs(t, unpack(p, "b", refusal), refusal)
		require.Equal(t, before, p.unused())
	}
}

// TestImportTrimmed: what is cut off is gone, also from the last sector and after a later resize.
func TestImportTrimmed(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, small), false))
	file := fill(1, minExtent+1024)
	before, refusal := p.unused(), errors.New("refused")
	require.ErrorIs(t, p.ImportTrimmed("a", 0, bytes.NewReader(file), func() (uint64, error) { return 0, refusal }), refusal)
	require.Equal(t, before, p.unused())
	const keep = minExtent - 700
	require.NoError(t, p.ImportTrimmed("a", 0, bytes.NewReader(file), func() (uint64, error) { return keep, nil }))
	clear(file[keep:])
	require.Equal(t, content{"a": file[:minExtent-512]}, read(t, reopened(t, p)))
	require.NoError(t, p.Resize("a", uint64(len(file))))
	require.Equal(t, content{"a": file}, read(t, p))
}
