package backup

import (
	"bytes"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// storeChunks makes a disk whose chunks are filled with the bytes of a pattern.
func storeChunks(t *testing.T, pattern ...byte) (*memory, *Reader) {
	m := newMemory(nil)
	c, size := newChunks(m), uint64(len(pattern))*chunkSize
	d := &Disk{Index: make([]Sum, 1)}
	d.Size = size
	w := newWriter(c, d, 1)
	for i, b := range pattern {
		require.NoError(t, w.Write(uint64(i)*chunkSize, 0, bytes.Repeat([]byte{b}, chunkSize)))
	}
	require.NoError(t, w.Finish())
	return m, &Reader{chunks: c, disk: d}
}

func TestReadsInAnyOrder(t *testing.T) {
	pattern := []byte{1, 1, 0, 1, 2, 3, 0, 0, 2, 4, 5, 1, 6, 7}
	_, r := storeChunks(t, pattern...)
	random, got := rand.New(rand.NewPCG(1, 2)), make([]byte, 2)
	for round, i := 0, 0; round < 50; round, i = round+1, (i+1)%(len(pattern)-1) {
		if round > len(pattern) && random.IntN(2) == 0 {
			i = random.IntN(len(pattern) - 1)
		}
		_, err := r.ReadAt(got, int64(i+1)*chunkSize-1)
		require.NoError(t, err)
		require.Equal(t, pattern[i:i+2], got)
		require.LessOrEqual(t, len(r.ahead.queue)+len(r.ahead.free), 2*workers()+1)
	}
}

func TestDamagedChunkIsSetAsideOnlyWhenItIsReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, r := storeChunks(t, 1, 2, 3)
		name := sumOf(bytes.Repeat([]byte{2}, chunkSize)).path()
		m.now[name] = []byte("damaged")
		before, got := m.count, make([]byte, 1)
		_, err := r.ReadAt(got, 0)
		require.NoError(t, err)
		synctest.Wait()
		require.Equal(t, 4, m.count-before, "reads of the page and of all chunks")
		require.Contains(t, m.now, name)

		_, err = r.ReadAt(got, chunkSize)
		require.ErrorIs(t, err, ErrDamaged)
		require.ErrorContains(t, err, name+" has another checksum")
		require.Contains(t, m.now, name+damagedSuffix)
		_, err = r.ReadAt(got, 2*chunkSize)
		require.NoError(t, err)
		require.Equal(t, []byte{3}, got)
	})
}
