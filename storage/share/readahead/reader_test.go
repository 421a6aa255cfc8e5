package readahead

import (
	"context"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const latency = 10 * time.Millisecond

// slowFile answers each read after the same time.
type slowFile struct {
	data    []byte
	fetches atomic.Int64
	broken  atomic.Bool
}

func newSlowFile(t *testing.T, size int) (*slowFile, *Reader) {
	f := &slowFile{data: make([]byte, size)}
	_, _ = rand.NewChaCha8([32]byte{}).Read(f.data)
	r := New(uint64(size), func(ctx context.Context, p []byte, at uint64) error {
		f.fetches.Add(1)
		if f.broken.Load() {
			return io.ErrClosedPipe
		}
		select {
		case <-time.After(latency):
			copy(p, f.data[at:][:len(p)])
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	t.Cleanup(r.Close)
	return f, r
}

func TestSequentialReadsOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const chunks = 40
		f, r := newSlowFile(t, chunks*chunkSize-5)
		start, got := time.Now(), make([]byte, len(f.data))
		for at := 0; at < len(got); at += 2048 {
			require.NoError(t, r.ReadAt(t.Context(), got[at:min(at+2048, len(got))], uint64(at)))
		}
		require.True(t, string(f.data) == string(got))
		require.EqualValues(t, chunks, f.fetches.Load())
		require.LessOrEqual(t, time.Since(start), chunks/ahead*latency)
	})
}

func TestRandomReads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, r := newSlowFile(t, 20*chunkSize+7)
		random := rand.New(rand.NewPCG(1, 2))
		for range 100 {
			at := random.IntN(len(f.data))
			got := make([]byte, random.IntN(min(2*chunkSize, len(f.data)-at))+1)
			require.NoError(t, r.ReadAt(t.Context(), got, uint64(at)))
			require.True(t, string(f.data[at:][:len(got)]) == string(got))
			require.LessOrEqual(t, len(r.chunks), maxChunks)
		}
		require.ErrorIs(t, r.ReadAt(t.Context(), make([]byte, 2), uint64(len(f.data)-1)), io.ErrUnexpectedEOF)
		time.Sleep(idleTime)
		synctest.Wait()
		require.Empty(t, r.chunks)
	})
}

func TestFailuresAndAbortsAreNotKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, r := newSlowFile(t, 8*chunkSize)
		got := make([]byte, len(f.data))
		ctx, cancel := context.WithTimeout(t.Context(), latency/2)
		defer cancel()
		require.ErrorIs(t, r.ReadAt(ctx, got[:1], 0), context.DeadlineExceeded)
		require.NoError(t, r.ReadAt(t.Context(), got[:1], 0))
		require.EqualValues(t, 1, f.fetches.Load())

		f.broken.Store(true)
		require.ErrorIs(t, r.ReadAt(t.Context(), got, 0), io.ErrClosedPipe)
		synctest.Wait()
		f.broken.Store(false)
		require.NoError(t, r.ReadAt(t.Context(), got, 0))
		require.True(t, string(f.data) == string(got))
	})
}
