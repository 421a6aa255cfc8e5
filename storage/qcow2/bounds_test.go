package qcow2

import (
	"encoding/binary"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// TestFailedReleaseIsMadeUp: a flush cannot read the refcount of a discarded cluster, which is the
// only room in the image.
func TestFailedReleaseIsMadeUp(t *testing.T) {
	failRead, flushes := false, 0
	d := faulty.New(make([]byte, 64<<10), faulty.Options{Fail: func(r *block.Request) error {
		if r.Op == block.Flush {
			flushes++
		}
		if r.Op == block.Read && failRead || flushes > 100 {
			return block.ErrMedium
		}
		return nil
	}})
	require.NoError(t, Create(d, New{Size: 1 << 20, ClusterBits: 12}))
	m, err := Open(d, Options{})
	for at := uint64(0); err == nil; at += 4096 {
		err = block.WriteAt(m, fill(1, 4096), at)
	}
	require.ErrorIs(t, err, block.ErrNoSpace)
	require.NoError(t, m.Close())
	m, err = Open(d, Options{})
	require.NoError(t, err)
	require.NoError(t, block.Do(m, &block.Request{Op: block.Discard, Length: 4096}))
	failRead = true
	require.ErrorIs(t, block.Sync(m), block.ErrMedium)
	failRead = false
	require.NoError(t, block.WriteAt(m, fill(2, 4096), 0))
	require.NoError(t, m.Close())
	requireSound(t, d, 0)
}

// counted is a disk that counts what is read. Behind length it has a hole.
type counted struct {
	faulty.Injector
	length uint64
}

func (c *counted) NextData(at uint64) (start, length uint64) {
	if at >= c.length {
		return c.Info().Size, 0
	}
	return at, c.length - at
}

// TestRecountReadsNoMoreThanTheFile, whatever the L1 table of a dirty image names.
func TestRecountReadsNoMoreThanTheFile(t *testing.T) {
	const cluster, tables, length = 4096, 400, 16 * 4096
	for _, step := range []uint64{0, cluster} {
		data := make([]byte, 2<<20)
		require.NoError(t, Create(ram.NewBytes(data, false), New{Size: tables << 21, ClusterBits: 12}))
		h, err := readHeader(ram.NewBytes(data, true))
		require.NoError(t, err)
		binary.BigEndian.PutUint64(data[atIncompatible:], featureDirty)
		for i := range uint64(tables) {
			binary.BigEndian.PutUint64(data[h.L1Offset+8*i:], length-cluster+i*step)
		}
		d := &counted{Disk: ram.NewBytes(data, false), length: length}
		_, err = Open(d, Options{})
		if step == 0 {
			require.ErrorIs(t, err, ErrCorrupt)
			require.ErrorContains(t, err, "twice")
		} else {
			require.NoError(t, err)
		}
		require.Less(t, d.Count(block.Read).Bytes, uint64(length))
		if step != 0 {
			requireSound(t, d, 0)
		}
	}
}

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // for sync.Pools
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// TestChargeCoversFullCaches: a guest uses more L2 tables than stay in memory.
func TestChargeCoversFullCaches(t *testing.T) {
	const tables, covered = 1100, 2 << 20
	below := ram.NewBytes(make([]byte, 10<<20), false)
	require.NoError(t, Create(below, New{Size: tables * covered, ClusterBits: 12}))
	account := budget.Fixed(1 << 20)
	_, err := Open(below, Options{Account: account})
	require.ErrorIs(t, err, budget.ErrExceeded)
	require.Regexp(t, `needs \d+ KiB`, err.Error())
	require.Zero(t, account.Used())

	account = budget.Fixed(8 << 20)
	base, peak := liveHeap(), 0
	m, err := Open(below, Options{Account: account})
	require.NoError(t, err)
	for i := range tables {
		require.NoError(t, block.WriteAt(m, fill(1, 512), uint64(i)*covered))
		if i == m.maxCached || i == tables-1 {
			peak = max(peak, liveHeap()-base)
		}
	}
	if !disktest.Race {
		require.InEpsilon(t, account.Used(), peak, 0.05)
	}
	require.NoError(t, m.Close())
	require.Zero(t, account.Used())
}

// TestChangesWithoutFlush: neither clusters to be freed nor changed refcount blocks pile up.
func TestChangesWithoutFlush(t *testing.T) {
	below := ram.NewBytes(make([]byte, 8<<20), false)
	require.NoError(t, Create(below, New{Size: 32 << 10, ClusterBits: 9}))
	m, err := Open(below, Options{})
	require.NoError(t, err)
	m.maxCached = 4
	for range 2 * maxFreed / 64 {
		require.NoError(t, block.WriteAt(m, fill(1, 32<<10), 0))
		require.NoError(t, block.Do(m, &block.Request{Op: block.Discard, Length: 32 << 10}))
		require.LessOrEqual(t, len(m.freed), maxFreed+64)
		require.LessOrEqual(t, len(m.refs.blocks), m.maxCached+1)
	}
	require.NoError(t, m.Close())
	requireSound(t, below, 0)
}

// TestPanicFailsTheImage: nothing is written from then on.
func TestPanicFailsTheImage(t *testing.T) {
	armed := false
	d := faulty.New(make([]byte, 64<<10), faulty.Options{Fail: func(*block.Request) error {
		if armed {
			armed = false
			panic("a fault")
		}
		return nil
	}})
	require.NoError(t, Create(d, New{Size: 1 << 20, ClusterBits: 12}))
	m, err := Open(d, Options{})
	require.NoError(t, err)
	require.NoError(t, block.WriteAt(m, fill(1, 4096), 0))
	armed = true
	changes := d.Changes()
	require.ErrorContains(t, block.WriteAt(m, fill(1, 4096), 4096), "internal error: a fault")
	require.ErrorIs(t, block.WriteAt(m, fill(1, 4096), 0), block.ErrGone)
	require.ErrorContains(t, m.Close(), "a fault")
	require.Equal(t, changes, d.Changes())
}
