package hv

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/machine"
	"ringo/storage/block"
	"ringo/storage/ram"
)

// withDisks gives a VM disks in memory.
func withDisks(disks ...machine.Disk) func(*Config) {
	return func(c *Config) {
		c.Machine = MachineRingo2
		c.Backends = func() (*machine.Backends, error) { return &machine.Backends{Disks: disks}, nil }
	}
}

// written is a disk over base, with p at its place.
func written(t *testing.T, base []byte, size, at uint64, p []byte) *block.Handle {
	d, err := ram.NewSparse(size, base, newTestHost(t).arena)
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(d, p, at))
	return block.NewHandle(d, false, nil)
}

// TestDisksInMemoryMove: what the guest has written goes with it, what the other side
// had there is gone, and what both have of the bundle is not written again.
func TestDisksInMemoryMove(t *testing.T) {
	const size = 5<<20 + 512 // the last page is cut short
	image := bytes.Repeat([]byte("image..."), 1<<16)
	news, old := bytes.Repeat([]byte("new"), 512), bytes.Repeat([]byte("old"), 512*8)
	first := written(t, image, size, size-uint64(len(news)), news)
	require.NoError(t, block.Do(first, &block.Request{Op: block.WriteZeroes, Offset: 8192, Length: 4096}))
	fixed := block.NewHandle(ram.NewBytes(image, true), true, nil)
	v := newTestVM(t, withDisks(machine.Disk{Disk: first, InMemory: true}, machine.Disk{Disk: fixed, InMemory: true}), counter)
	p := saved(t, v, SaveOptions{Memory: true})
	v.close(t)

	arena := newTestHost(t).arena
	below, err := ram.NewSparse(size, image, arena)
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(below, old, 3<<20))
	second := block.NewHandle(below, false, nil)
	w := newTestVM(t, withDisks(machine.Disk{Disk: second, InMemory: true}, machine.Disk{Disk: fixed, InMemory: true}), counter)
	require.NoError(t, w.Restore(bytes.NewReader(p)))
	want, got := make([]byte, size), make([]byte, size)
	require.NoError(t, block.ReadAt(first, want, 0))
	require.NoError(t, block.ReadAt(second, got, 0))
	require.True(t, bytes.Equal(want, got))
	require.EqualValues(t, 8192, below.Used(), "the last two pages")
	w.close(t)
}

// TestDisksThatDoNotFit: a refusal names the disk.
func TestDisksThatDoNotFit(t *testing.T) {
	disk := func(size int, in bool) machine.Disk {
		return machine.Disk{Disk: ram.NewBytes(make([]byte, size), false), InMemory: in}
	}
	for _, c := range []struct {
		from, to machine.Disk
		want     string
	}{
		{disk(4096, true), disk(4096, false), "disk0 lies in memory in the snapshot, and not here"},
		{disk(4096, false), disk(4096, true), "disk0 lies in memory here, and the snapshot does not have its content"},
		{disk(4096, true), disk(8192, true), "disk0 has 4096 bytes in the snapshot and 8192 here"},
	} {
		v := newTestVM(t, withDisks(c.from), counter)
		p := saved(t, v, SaveOptions{Memory: true})
		v.close(t)
		w := newTestVM(t, withDisks(c.to), counter)
		err := w.Restore(bytes.NewReader(p))
		require.ErrorIs(t, err, ErrConfig)
		require.ErrorContains(t, err, c.want)
		w.close(t)
	}
}
