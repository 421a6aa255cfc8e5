package hv

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/hv/state"
	"ringo/machine"
	"ringo/memory/memorytest"
	"ringo/storage/block"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
)

// searched is a disk that counts the calls of NextData, and refuses to read much.
type searched struct {
	block.Disk
	searches int
	read     uint64
}

func (s *searched) NextData(at uint64) (start, length uint64) {
	s.searches++
	return s.Disk.NextData(at)
}

func (s *searched) Submit(queue int, batch []*block.Request) {
	if r := batch[0]; r.Op == block.Read {
		s.read += r.Length
		if s.read > 1<<20 {
			r.Finish(block.ErrMedium, false)
			return
		}
	}
	s.Disk.Submit(queue, batch)
}

func sparseDisk(t *testing.T, size uint64) block.Disk {
	arena, err := memorytest.NewArena(8 << 20)
	require.NoError(t, err)
	d, err := ram.NewSparse(size, nil, arena)
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, d.Close())
		require.NoError(t, arena.Close())
	})
	return d
}

// copyRounds returns a function that copies the next round from one disk to another.
func copyRounds(t *testing.T, from *block.Handle, to block.Disk) func() {
	l := &trackedDisk{disk: from, changes: from.Watch()}
	target := &MigrationDestination{board: &board{backends: &machine.Backends{Disks: []machine.Disk{{Disk: to}}}}}
	c := &copier{RoundReader: &RoundReader{ctx: t.Context()}, to: target, buf: make([]byte, state.Piece)}
	return func() {
		require.NoError(t, c.disk(l))
		c.again = true
	}
}

func TestHolesAreNotReadAndArriveAsZeros(t *testing.T) {
	const size = 1 << 40
	below, to := &searched{Disk: sparseDisk(t, size)}, sparseDisk(t, size)
	from := block.NewHandle(below, false, nil)
	data, zeros := bytes.Repeat([]byte{1}, 512), make([]byte, 512)
	holds := func(want []byte, at uint64) {
		got := make([]byte, len(want))
		require.NoError(t, block.ReadAt(to, got, at))
		require.Equal(t, want, got, "at %d", at)
	}
	stale := []uint64{0, size/2 - 512, size/2 + 512, size/2 + 4096, size - 512}
	for _, at := range stale {
		require.NoError(t, block.WriteAt(to, data, at))
	}
	require.NoError(t, block.WriteAt(from, data, size/2))
	round := copyRounds(t, from, to)
	round()
	holds(data, size/2)
	for _, at := range stale {
		holds(zeros, at)
	}

	// The guest frees much, and then many small ranges.
	require.NoError(t, block.Do(from, &block.Request{Op: block.WriteZeroes, Offset: size / 2, Length: size / 16, Unmap: true}))
	for i := range uint64(spanBatch + 10) {
		require.NoError(t, block.Do(from, &block.Request{Op: block.Discard, Offset: i << 20, Length: 4096}))
	}
	written := []uint64{(spanBatch-1)<<20 + 512, spanBatch<<20 + 512, size - 512}
	for _, at := range written {
		require.NoError(t, block.WriteAt(from, data, at))
	}
	below.searches = 0
	round()
	holds(zeros, size/2)
	for _, at := range written {
		holds(data, at)
	}
	require.Less(t, below.searches, 10)
}

// largeSectors is a disk with sectors of 4 KiB.
type largeSectors struct{ block.Disk }

func (d largeSectors) Submit(queue int, batch []*block.Request) {
	info := d.Info()
	info.Sector = 4096
	if err := info.Check(batch[0]); err != nil {
		batch[0].Finish(err, false)
		return
	}
	d.Disk.Submit(queue, batch)
}

func TestHolesSmallerThanTheTargetsSectors(t *testing.T) {
	file := ram.NewBytes(make([]byte, 1<<20), false)
	require.NoError(t, qcow2.Create(file, qcow2.New{Size: 64 << 10, ClusterBits: 9}))
	image, err := qcow2.Open(file, qcow2.Options{})
	require.NoError(t, err)
	defer image.Close()
	want, got := make([]byte, 64<<10), bytes.Repeat([]byte{9}, 64<<10)
	for _, at := range []uint64{4608, 5632, 20480} {
		want[at] = 1
		require.NoError(t, block.WriteAt(image, want[at:at+512], at))
	}
	copyRounds(t, block.NewHandle(image, false, nil), largeSectors{ram.NewBytes(got, false)})()
	require.True(t, bytes.Equal(want, got))
}
