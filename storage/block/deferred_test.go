package block_test

import (
	"bytes"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/ram"
)

func ramHandle(size int, readOnly bool) (h *block.Handle, closed *bool) {
	closed = new(false)
	return block.NewHandle(ram.NewBytes(make([]byte, size), readOnly), false, func() error {
		*closed = true
		return nil
	}), closed
}

// heldWrite returns a disk of 4 KiB with a write that waits, and the write's result.
func heldWrite(t *testing.T) (*block.Deferred, <-chan error) {
	d, result := block.NewDeferred(block.Info{Size: 4096, Sector: 512, Queues: 1}), make(chan error, 1)
	go func() { result <- block.WriteAt(d, bytes.Repeat([]byte{7}, 512), 512) }()
	synctest.Wait()
	require.Empty(t, result)
	return d, result
}

func TestDeferredHoldsRequestsUntilAttach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, written := heldWrite(t)
		require.NoError(t, block.Sync(d), "no write has completed, so there is nothing to flush")
		require.ErrorIs(t, block.ReadAt(d, make([]byte, 512), 4096), block.ErrRange)
		resized := false
		d.OnResize(func() { resized = true })

		grown, closed := ramHandle(8192, false)
		require.NoError(t, d.Attach(grown))
		require.NoError(t, <-written)
		require.True(t, resized)
		require.EqualValues(t, 8192, d.Info().Size)
		got := make([]byte, 512)
		require.NoError(t, block.ReadAt(grown, got, 512))
		require.EqualValues(t, 7, got[0])
		require.NoError(t, d.Close())
		require.True(t, *closed)
	})
}

func TestDeferredRefusesALesserDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, written := heldWrite(t)
		smaller, closed := ramHandle(2048, false)
		require.ErrorContains(t, d.Attach(smaller), "with 2048 bytes")
		require.True(t, *closed)
		readOnly, _ := ramHandle(4096, true)
		require.ErrorContains(t, d.Attach(readOnly), "is read-only")
		require.True(t, d.IsAwaited())

		require.NoError(t, d.Close())
		require.ErrorIs(t, <-written, block.ErrGone)
		late, closed := ramHandle(4096, false)
		require.ErrorIs(t, d.Attach(late), block.ErrGone)
		require.True(t, *closed)
	})
}

func TestDeferredGivesAbortedRequestsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, written := heldWrite(t)
		d.Abort(func(*block.Request) bool { return false })
		synctest.Wait()
		require.Empty(t, written)
		d.Abort(func(*block.Request) bool { return true })
		require.ErrorIs(t, <-written, block.ErrAborted)

		disk, _ := ramHandle(4096, false)
		require.NoError(t, d.Attach(disk))
		require.Zero(t, disk.Count(block.Write).Requests)
	})
}
