package repository

import (
	"bytes"
	"context"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/control/backup"
	"ringo/control/backup/target/targettest"
)

// scattered returns a backup with holes, whose increments have spread small changes over two regions, and its content.
func scattered(t *testing.T) (b *bed, last *backup.Backup, content []byte) {
	const blocks = 2*regionBlocks + 3
	b = newBed(t, blocks*block)
	b.vm.Write(5, regionBlocks+100, 1)
	last = b.run()
	random := rand.New(rand.NewPCG(1, 2))
	for i := range uint64(3) {
		for range 40 {
			b.vm.Write(random.Uint64N(blocks), 1, 2+i)
		}
		last = b.run()
	}
	require.NoError(t, b.compare(last))
	content = make([]byte, blocks*block)
	_, err := b.repo.Reader(t.Context(), last, &last.VM.Disks[0]).ReadAt(content, 0)
	require.NoError(t, err)
	return b, last, content
}

func TestRandomReads(t *testing.T) {
	b, last, content := scattered(t)
	d, size := &last.VM.Disks[0], uint64(len(content))
	r, err := b.repo.RandomReader(last)
	require.NoError(t, err)
	random := rand.New(rand.NewPCG(3, 4))
	for range 100 {
		at := random.Uint64N(size)
		got := bytes.Repeat([]byte{0xEE}, int(random.Uint64N(min(size-at, 1<<20))+1))
		require.NoError(t, r.ReadAt(t.Context(), d, got, at))
		require.True(t, bytes.Equal(content[at:][:len(got)], got), "%d bytes at %d", len(got), at)

		next, err := r.NextData(t.Context(), d, at)
		require.NoError(t, err)
		want, _ := b.repo.Reader(t.Context(), last, d).NextData(at)
		require.Equal(t, want, next)
	}
	require.ErrorContains(t, r.ReadAt(t.Context(), d, make([]byte, 2), size-1), "beyond the end")

	_, packs := b.packsOf(last)
	for _, pack := range packs {
		b.store.Damage(pack, nil)
	}
	r, _ = b.repo.RandomReader(last)
	require.ErrorIs(t, r.ReadAt(t.Context(), d, make([]byte, block), 5*block), backup.ErrDamaged)
}

func TestConcurrentReadsDownloadASharedChunkOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const span = 2 << 20
		b, last, content := scattered(t)
		d, got := &last.VM.Disks[0], make([]byte, regionSize)
		b.store.SetFaults(targettest.Faults{Delay: time.Second})
		downloaded := func(read func(*RandomReader)) int64 {
			r, err := b.repo.RandomReader(last)
			require.NoError(t, err)
			before := b.store.Counts().Read
			read(r)
			require.True(t, bytes.Equal(content[:regionSize], got))
			clear(got)
			return b.store.Counts().Read - before
		}
		inSpans := func(r *RandomReader) {
			var reads sync.WaitGroup
			for at := uint64(0); at < regionSize; at += span {
				reads.Go(func() {
					if err := r.ReadAt(t.Context(), d, got[at:][:span], at); err != nil {
						t.Error(err)
					}
				})
			}
			reads.Wait()
		}
		atOnce := downloaded(func(r *RandomReader) { require.NoError(t, r.ReadAt(t.Context(), d, got, 0)) })
		require.LessOrEqual(t, downloaded(inSpans), atOnce)

		// The read that downloads the page, or the shared chunks, is given up halfway.
		for _, patience := range []time.Duration{time.Second / 2, 3 * time.Second / 2} {
			downloaded(func(r *RandomReader) {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				defer cancel()
				go func() { _ = r.ReadAt(ctx, d, make([]byte, span), 0) }()
				synctest.Wait()
				inSpans(r)
			})
		}
	})
}
