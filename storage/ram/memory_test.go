package ram

import (
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/disktest"
)

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // and what pools have kept
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// TestRecordsAreCharged: a chunk has one only while it holds something, so refused writes leave none.
func TestRecordsAreCharged(t *testing.T) {
	const size, table = 8 << 30, 8 * (8 << 30 / chunkSize)
	_, err := NewCharged(size, nil, nil, budget.Fixed(table-1))
	require.ErrorIs(t, err, budget.ErrExceeded)
	require.ErrorContains(t, err, "32 KiB")

	arena, account := newArena(t, 4<<20), budget.Fixed(table)
	base := liveHeap()
	d, err := NewCharged(size, nil, arena, account)
	require.NoError(t, err)
	for at := uint64(0); at < size; at += chunkSize {
		err = block.WriteAt(d, make([]byte, 512), at)
		if at == 0 {
			require.NoError(t, err, "no write fails for heap")
		}
	}
	require.ErrorIs(t, err, block.ErrNoSpace)
	require.Equal(t, table+d.Used()/page*chunkBytes, account.Used())
	if !disktest.Race {
		require.InEpsilon(t, account.Used(), liveHeap()-base, 0.05)
	}
	require.NoError(t, block.Do(d, &block.Request{Op: block.Discard, Offset: chunkSize, Length: size - chunkSize}))
	require.EqualValues(t, table+chunkBytes, account.Used())
	for range 2 {
		require.NoError(t, d.Close())
		require.ErrorIs(t, block.WriteAt(d, make([]byte, 512), 0), block.ErrGone)
		require.Zero(t, account.Used())
	}
}
