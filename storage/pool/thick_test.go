package pool

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
)

func TestThickVolumeOutlastsAFullPool(t *testing.T) {
	const size = 8 * minExtent
	p := create(t, faulty.New(fill(0xee, small), faulty.Options{}))
	require.NoError(t, p.Create("swap", size/2))
	d := use(t, p, "swap")
	require.NoError(t, block.WriteAt(d, fill(1, minExtent), 0))
	require.NoError(t, d.Close())
	require.NoError(t, p.Snapshot(Pair{"swap", "swap@old"}))

	d, err := p.Thick(t.Context(), "swap", size)
	require.NoError(t, err)
	got := make([]byte, size)
	require.NoError(t, block.ReadAt(d, got, 0))
	require.Equal(t, append(fill(1, minExtent), fill(0, size-minExtent)...), got)
	require.NoError(t, block.Do(d, &block.Request{Op: block.Discard, Offset: minExtent, Length: size - minExtent}))
	require.ErrorIs(t, p.Resize("swap", minExtent), ErrInUse)
	require.ErrorIs(t, p.Snapshot(Pair{"swap", "swap@new"}), ErrInUse)

	require.NoError(t, p.Create("other", small))
	other := use(t, p, "other")
	for at := uint64(0); err == nil; at += minExtent {
		err = block.WriteAt(other, fill(2, minExtent), at)
	}
	require.ErrorIs(t, err, block.ErrNoSpace)
	require.NoError(t, block.WriteAt(d, fill(3, size), 0))

	require.NoError(t, d.Close())
	require.NoError(t, p.Resize("swap", minExtent))
	require.NoError(t, other.Close())
	require.Empty(t, p.meta.checkMaps())
}

func TestFailedThickVolumeLeavesNothing(t *testing.T) {
	p := create(t, faulty.New(fill(0xee, small), faulty.Options{}))
	_, err := p.Thick(t.Context(), "swap", 2*small)
	require.ErrorIs(t, err, block.ErrNoSpace)
	require.ErrorContains(t, err, "needs 2 MiB more")

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = p.Thick(ctx, "swap", minExtent)
	require.ErrorIs(t, err, context.Canceled)
	require.Empty(t, p.Volumes())
}
