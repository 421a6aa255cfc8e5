package qcow2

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

func fill(b byte, n int) []byte { return bytes.Repeat([]byte{b}, n) }

// raw gives every backing file as the same bytes.
func raw(data []byte) Options {
	return Options{Backing: func(string, string) (block.Disk, error) { return ram.NewBytes(data, true), nil }}
}

// older makes an empty image one of version 2.
func older(t require.TestingT, d block.Disk) {
	head := make([]byte, 512)
	require.NoError(t, block.ReadAt(d, head, 0))
	head[7] = 2
	clear(head[72:])
	require.NoError(t, block.WriteAt(d, head, 0))
}

func TestModel(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		below := faulty.New(fill(0xee, 1<<20), faulty.Options{
			Late: true, Plain: rapid.Bool().Draw(t, "plain"), Seed: rapid.Uint64().Draw(t, "seed"),
		})
		n := New{Size: 90 << 9, ClusterBits: rapid.Uint32Range(9, 13).Draw(t, "cluster bits")}
		o, content := Options{}, []byte(nil)
		if rapid.Bool().Draw(t, "backing") {
			n.Backing, n.Format = "base", "raw"
			content = fill(9, rapid.IntRange(1, 90).Draw(t, "sectors below")*512)
			o = raw(content)
		}
		require.NoError(t, Create(below, n))
		if n.Backing == "" && rapid.Bool().Draw(t, "version 2") {
			older(t, below)
		}
		m, err := Open(below, o)
		require.NoError(t, err)
		m.maxCached = 2 // L2 tables
		return disktest.Subject{Disk: m, Content: content, Reopen: func() block.Disk {
			require.NoError(t, m.Close())
			requireSound(t, below, 0)
			m, err = Open(below, o)
			require.NoError(t, err)
			m.maxCached = 2
			return m
		}}
	})
}

// requireSound recounts the users of all clusters. None may have more than
// are counted, and at most lost clusters fewer.
func requireSound(t require.TestingT, d block.Disk, lost int) {
	m, err := Open(d, Options{ReadOnly: true, Backing: raw(nil).Backing})
	require.NoError(t, err)
	require.NoError(t, m.loadRefs())
	counts := make(refCounter, m.clusters())
	counts.add(m, 0, m.cluster())
	counts.add(m, m.L1Offset, uint64(m.L1Size)*8)
	counts.add(m, m.RefcountOffset, uint64(m.RefcountClusters)*m.cluster())
	for _, place := range m.refs.table {
		if place != 0 {
			counts.add(m, place, m.cluster())
		}
	}
	require.NoError(t, counts.tables(m))
	for n, want := range counts {
		b, err := m.refBlock(uint64(n) / m.perBlock())
		require.NoError(t, err)
		got := uint64(0)
		if b != nil {
			got = b.get(uint64(n)%m.perBlock(), m.RefcountOrder)
		}
		if got < uint64(want) {
			require.Fail(t, "a cluster in use counts as free", "cluster %d: %d users, refcount %d", n, want, got)
		}
		if got > uint64(want) {
			lost--
		}
	}
	require.GreaterOrEqual(t, lost, 0, "clusters are lost")
}

func TestStress(t *testing.T) {
	below := faulty.New(fill(0xee, 1<<20), faulty.Options{Late: true})
	require.NoError(t, Create(below, New{Size: 200 << 10, ClusterBits: 12}))
	m, err := Open(below, Options{})
	require.NoError(t, err)
	disktest.Stress(t, m, 1000)
	require.NoError(t, m.Close())
	requireSound(t, below, 0)
}

func TestNoAllocations(t *testing.T) {
	if disktest.Race {
		t.Skip("the race detector allocates")
	}
	below := ram.NewBytes(make([]byte, 1<<20), false)
	require.NoError(t, Create(below, New{Size: 256 << 10, ClusterBits: 12}))
	m, err := Open(below, Options{})
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(m, fill(1, 64<<10), 0))
	for _, op := range []block.Op{block.Read, block.Write} {
		batch := []*block.Request{{Op: op, Offset: 2048, Length: 8192, Pieces: [][]byte{make([]byte, 8192)}, Done: disktest.Nobody{}}}
		require.Less(t, testing.AllocsPerRun(1000, func() { m.Submit(0, batch) }), 0.1, op)
	}
}

func BenchmarkRead(b *testing.B) {
	below := ram.NewBytes(make([]byte, 72<<20), false)
	require.NoError(b, Create(below, New{Size: 64 << 20}))
	m, err := Open(below, Options{})
	require.NoError(b, err)
	disktest.Benchmark(b, m)
}

// coarse is a disk with sectors of 4 KiB.
type coarse struct{ block.Disk }

func (c coarse) Info() block.Info {
	i := c.Disk.Info()
	i.Sector, i.Physical = 4096, 4096
	return i
}

// TestSizeBetweenSectors: neither a backing file nor an image loses what does not
// fill its last sector.
func TestSizeBetweenSectors(t *testing.T) {
	below := coarse{ram.NewBytes(make([]byte, 1<<20), false)}
	require.NoError(t, Create(below, New{Size: 17 * 512, ClusterBits: 13, Backing: "base", Format: "raw"}))
	m, err := Open(below, raw(fill(9, 16*512+100)))
	require.NoError(t, err)
	require.EqualValues(t, 3*4096, m.info.Size)
	got := make([]byte, 4096)
	require.NoError(t, block.ReadAt(m, got, 8192))
	require.Equal(t, append(fill(9, 100), make([]byte, 3996)...), got)
	require.NoError(t, block.WriteAt(m, fill(5, 4096), 8192))
	require.NoError(t, m.Close())
	m, err = Open(below, raw(fill(9, 8192)))
	require.NoError(t, err)
	require.NoError(t, block.ReadAt(m, got, 8192))
	require.Equal(t, fill(5, 4096), got)
	require.NoError(t, m.Close())
	requireSound(t, below, 0)
}
