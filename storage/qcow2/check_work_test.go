package qcow2

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/ram"
)

// countedFile counts the bytes that are read of it.
type countedFile struct {
	io.ReaderAt
	read int
}

func (f *countedFile) ReadAt(p []byte, off int64) (int, error) {
	f.read += len(p)
	return f.ReaderAt.ReadAt(p, off)
}

// TestWorkOfCheckFollowsTheFile, however many entries name the same compressed bytes.
func TestWorkOfCheckFollowsTheFile(t *testing.T) {
	const cluster, entries = 64 << 10, 8192
	const emptyBlock = "\x00\x00\x00\xff\xff"     // a stream may begin at any of them
	b := bytes.NewBuffer(make([]byte, 4*cluster)) // header, refcount table, L1 table, L2 table
	b.Write(bytes.Repeat([]byte(emptyBlock), entries))
	w, err := flate.NewWriter(b, flate.BestSpeed)
	require.NoError(t, err)
	_, err = w.Write(make([]byte, cluster))
	require.NoError(t, err)
	require.NoError(t, w.Close())
	file := b.Bytes()
	copy(file, "QFI\xfb\x00\x00\x00\x02")
	for at, n := range map[int]uint32{20: 16, 28: entries * cluster, 36: 1, 44: 2 * cluster, 52: cluster, 56: 1, 2*cluster + 4: 3 * cluster} {
		binary.BigEndian.PutUint32(file[at:], n)
	}
	for name, c := range map[string]struct {
		offset, sectors func(i int) int
		want            error
	}{
		"the same entry": {func(int) int { return 0 }, func(int) int { return 100 }, nil},
		"other sizes":    {func(int) int { return 0 }, func(i int) int { return 100 + i%100 }, ErrCorrupt},
		"other offsets":  {func(i int) int { return i * len(emptyBlock) }, func(int) int { return 100 }, ErrCorrupt},
	} {
		for i := range entries {
			binary.BigEndian.PutUint64(file[3*cluster+8*i:], flagCompressed|uint64(c.sectors(i))<<54|uint64(4*cluster+c.offset(i)))
		}
		f := &countedFile{ReaderAt: bytes.NewReader(file)}
		require.ErrorIs(t, Check(f, uint64(len(file)), CheckOptions{Inflate: true}), c.want, name)
		require.Less(t, f.read, 3*len(file), name)
	}
}

func TestCheckGoesThroughASharedBackingFileOnce(t *testing.T) {
	image := func(n New) []byte {
		file := make([]byte, 32<<10)
		n.Size, n.ClusterBits = 64<<10, 10
		require.NoError(t, Create(ram.NewBytes(file, false), n))
		return file
	}
	base, top := image(New{}), image(New{Backing: "base", Format: "qcow2"})
	o := CheckOptions{Passed: map[*byte]bool{}, Backing: func(string) ([]byte, error) { return base, nil }}
	check := func() error { return Check(bytes.NewReader(top), uint64(len(top)), o) }
	require.NoError(t, check())
	binary.BigEndian.PutUint64(base[binary.BigEndian.Uint64(base[40:]):], 1<<30) // only a second pass sees this
	require.NoError(t, check())
	clear(o.Passed)
	require.ErrorIs(t, check(), ErrIncomplete)
}
