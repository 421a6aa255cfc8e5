package pool

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"flag"
	"hash/crc32"
	"io"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/ram"
)

// example is a pool with two volumes, as an image.
func example(t testing.TB) []byte {
	data := make([]byte, small)
	p := create(t, ram.NewBytes(data, false))
	require.NoError(t, p.Import("debian", 20480, bytes.NewReader(fill(7, 6000))))
	require.NoError(t, p.Create("data", 1<<20))
	d := use(t, p, "data")
	require.NoError(t, block.WriteAt(d, fill(8, 5120), 512<<10))
	require.NoError(t, d.Close())
	require.NoError(t, p.Close())
	return data
}

func checkExample(t *testing.T, data []byte) {
	p, err := Open(ram.NewBytes(data, false))
	require.NoError(t, err)
	c := read(t, p)
	require.Len(t, c, 2)
	require.Equal(t, append(fill(7, 6000), make([]byte, 14480)...), c["debian"])
	want := make([]byte, 1<<20)
	copy(want[512<<10:], fill(8, 5120))
	require.Equal(t, want, c["data"])
}

var update = flag.Bool("update", false, "write the newest file in testdata; only for a new version of the format")

// sharing is the example with a snapshot, which version 2 has.
func sharing(t testing.TB) []byte {
	data := example(t)
	p, err := Open(ram.NewBytes(data, false))
	require.NoError(t, err)
	require.NoError(t, p.Snapshot(Pair{"debian", "debian@new"}))
	d := use(t, p, "debian")
	require.NoError(t, block.WriteAt(d, fill(9, 512), 0))
	require.NoError(t, d.Close())
	require.NoError(t, p.Close())
	return data
}

// packing is the same with its state in packed records, which version 3 has.
func packing(t testing.TB) []byte {
	data := sharing(t)
	p, err := Open(ram.NewBytes(data, false))
	require.NoError(t, err)
	require.NoError(t, p.commits.restart(p.meta.state.pack()))
	return data
}

func writeGolden(t *testing.T, name string, data []byte) {
	var b bytes.Buffer
	w, _ := gzip.NewWriterLevel(&b, gzip.BestCompression)
	_, _ = w.Write(data)
	require.NoError(t, w.Close())
	require.NoError(t, os.WriteFile(name, b.Bytes(), 0o644))
}

func golden(t *testing.T, name string) []byte {
	f, err := os.Open(name)
	require.NoError(t, err)
	defer f.Close()
	r, err := gzip.NewReader(f)
	require.NoError(t, err)
	data, err := io.ReadAll(r)
	require.NoError(t, err)
	return data
}

// TestGolden reads pools that earlier builds made.
func TestGolden(t *testing.T) {
	if *update {
		writeGolden(t, "testdata/pool-3.gz", packing(t))
	}
	checkExample(t, golden(t, "testdata/pool-1.gz"))

	for _, data := range [][]byte{golden(t, "testdata/pool-2.gz"), golden(t, "testdata/pool-3.gz"), sharing(t), packing(t)} {
		p, err := Open(ram.NewBytes(data, false))
		require.NoError(t, err)
		c := read(t, p)
		require.Equal(t, append(fill(7, 6000), make([]byte, 14480)...), c["debian@new"])
		require.Equal(t, append(fill(9, 512), c["debian@new"][512:]...), c["debian"])
		require.Equal(t, []bool{false, false, true}, []bool{p.Volumes()[0].Snapshot, p.Volumes()[1].Snapshot, p.Volumes()[2].Snapshot})
		require.Equal(t, p.Volumes()[1].Used, p.Volumes()[2].Used)
		require.Equal(t, 1, p.meta.state.sharedExtents(), "one extent of two is shared")
	}
}

// TestDamage spoils every block of the metadata, one at a time: the other copy
// serves. Then the same block in both.
func TestDamage(t *testing.T) {
	data := example(t)
	l, err := readLayout(ram.NewBytes(data, true))
	require.NoError(t, err)
	head := l.areaOffset(1, 0) + uint64(l.area)*unit
	damaged := 0
	for at := uint64(0); at < head; at += unit {
		second := l.size - unit
		if at > 0 {
			second = at - l.areaOffset(0, 0) + l.areaOffset(0, 1)
		}
		for _, spoil := range []uint64{at, second} {
			one := bytes.Clone(data)
			one[spoil+100] ^= 1
			checkExample(t, one)
		}
		if bytes.Equal(data[at:at+unit], make([]byte, unit)) {
			continue
		}
		both := bytes.Clone(data)
		both[at+100] ^= 1
		both[second+100] ^= 1
		if _, err := Open(ram.NewBytes(both, false)); err != nil {
			require.ErrorIs(t, err, ErrDamaged)
			damaged++
		}
	}
	require.Greater(t, damaged, 3)
}

func TestRefusals(t *testing.T) {
	_, err := Open(ram.NewBytes(make([]byte, small), false))
	require.ErrorIs(t, err, ErrNoPool)
	_, err = Open(ram.NewBytes(nil, false))
	require.ErrorIs(t, err, ErrNoPool)

	data := example(t)
	_, err = Open(ram.NewBytes(data[:small/2], false))
	require.ErrorContains(t, err, "was made on 1048576 bytes, but the disk has 524288")
	change := func(at int, b byte) []byte {
		data := bytes.Clone(data)
		for _, head := range [][]byte{data[:unit], data[len(data)-unit:]} {
			head[at] = b
			binary.LittleEndian.PutUint32(head[8:], crc32.Checksum(head[12:], castagnoli))
		}
		return data
	}
	for _, at := range []int{35, 40, 50, 54, 57, 60} { // size, extent, extents, area, first extent
		_, err = Open(ram.NewBytes(change(at, 3), false))
		require.ErrorIs(t, err, ErrDamaged, "byte %d", at)
	}
	_, err = Open(ram.NewBytes(change(12, 4), false))
	require.ErrorIs(t, err, ErrNewer)
	require.ErrorContains(t, err, "version 4, this Ringo knows 3")
}

// FuzzReplay gives records with right checksums and any content.
func FuzzReplay(f *testing.F) {
	l, err := plan(small, minExtent, [16]byte{})
	require.NoError(f, err)
	s := emptyState(&l)
	require.NoError(f, s.define(nil, 1, 1<<20, 0, "a"))
	require.NoError(f, s.claim(s.volumes[1], 3, 5, 7, false))
	r := s.dump()
	r.unmapped(1, 4, 2)
	r.deleted(1)
	f.Add(r.blocks[0])
	f.Add(s.pack().blocks[0])
	f.Fuzz(func(t *testing.T, b []byte) {
		s := emptyState(&l)
		if len(b) > payload || s.replay(b) != nil {
			return
		}
		s.endReplay()
		s.check(t)
		for _, r := range []*records{s.dump(), s.pack()} {
			again := emptyState(&l)
			for _, b := range r.blocks {
				require.NoError(t, again.replay(b))
			}
			again.endReplay()
			require.Equal(t, s.all.taken, again.all.taken)
		}
	})
}
