package clusterpool_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/iscsi/memtarget"
)

type opener func(ctx context.Context, node string, l *catalog.LUN, instance int) (block.Registry, func() error, error)

// addLUN adds x to a pool of a new cluster, and calls f between the fencing probe and the first write.
func (b *bed) addLUN(connect opener, f func()) (*bed, error) {
	open := func(ctx context.Context, node string, l *catalog.LUN, instance int) (block.Registry, func() error, error) {
		r, free, err := connect(ctx, node, l, instance)
		if instance == 0 {
			return r, free, err
		}
		return r, func() error {
			defer f()
			return free()
		}, err
	}
	next := newBed(b.T, pooltest.Config{ID: 0xc4, Open: open}, "a")
	require.NoError(b, next.nodes["a"].CreatePool(b.Context(), "p", 1))
	return next, next.nodes["a"].AddLUN(b.Context(), "p", clusterpool.NewLUN{Name: x})
}

func asLIOWithGroups(t *memtarget.Target) { t.ByInitiator, t.Groups = true, true }

// After the probe's preemption, LIO refuses the node's session that is not the holder. ALUA keeps the
// probe's own writes off that session here; with equal paths, chance does.
func TestHeaderIsWrittenByPathThatProbeHasNotUsed(t *testing.T) {
	const optimized, nonOptimized = 0, 1
	withTargets(t, lan, []string{x}, asLIOWithGroups, func(b *sanBed) {
		b.targets[x].SetState(1, nonOptimized)
		next, err := b.addLUN(b.connect, func() {
			b.targets[x].SetState(0, nonOptimized)
			b.targets[x].SetState(1, optimized)
			time.Sleep(time.Minute)
		})
		require.NoError(b, err)
		d := next.create("a", "v")
		next.put(d, 0, 1)
		next.expect(d, 0, 1)
	})
}

func TestHeaderIsNotWrittenAfterPreemption(t *testing.T) {
	inBed(t, pooltest.LIO, 1, nil, func(b *bed) {
		b.luns[x] = pooltest.NewLUN(pooltest.LIO, x, lunSize)
		other, free, err := b.luns.Open(b.Context(), "b", &catalog.LUN{Name: x}, 0)
		require.NoError(b, err)
		defer free()
		next, err := b.addLUN(b.luns.Open, func() {
			f, err := other.Fences(b.Context())
			require.NoError(b, err)
			require.NoError(b, other.Register(b.Context(), 99))
			require.NoError(b, other.Evict(b.Context(), f.Keys...))
		})
		require.ErrorIs(b, err, block.ErrFenced)
		require.Empty(b, next.state().LUNs)
		f, err := other.Fences(b.Context())
		require.NoError(b, err)
		require.Equal(b, []uint64{99}, f.Keys)
		_, err = slab.ReadHeader(other)
		require.ErrorIs(b, err, slab.ErrNone)
	})
}
