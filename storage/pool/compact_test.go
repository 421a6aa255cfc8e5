package pool

import (
	"cmp"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

func unpaced(uint64) error { return nil }

func always() bool { return true }

// compacted compacts a pool, and requires that no extent is free below its last one afterwards.
func compacted(p *Pool, _ content) error {
	p.trimmed()
	if err := p.Compact(unpaced); err != nil {
		return err
	}
	p.trimmed()
	if slack := p.Slack(); slack > 0 {
		return orDiskError(p, errors.New("the pool is not compact"))
	}
	return nil
}

// The last extents are whole, partial, shared with snapshots, and parents that no map names. One of their new places
// was a partial extent before.
func TestCompactionPowerCut(t *testing.T) {
	const g = minGranule
	list := []step{
		fresh("low", 6*wide), write("low", 1, wide, 5*wide), write("low", 1, g, 512),
		fresh("a", 3*wide), write("a", 2, 0, 2*wide), snapshot("a"), write("a", 3, g+512, 512), write("a", 4, 2*wide+g, g),
		snapshot("a"), write("a", 5, 2*g, 512), remove("low"), compacted,
		write("a", 6, 2*g, 512), write("a", 7, wide, 512), remove("a@1"), compacted, newJournal, remove("a@2"), compacted,
	}
	cutAtEachWrite(t, elasticKind.empty(t, 2*small), elasticKind.open, list)
}

func TestWriteAfterAMoveIsStableAtTheNextFlush(t *testing.T) {
	below := faulty.New(elasticKind.empty(t, small), faulty.Options{})
	p, c := elasticKind.mustOpen(t, below), content{}
	c.apply(t, p, fresh("low", 2*wide), write("low", 1, 0, 2*wide), fresh("a", 2*wide), write("a", 2, 0, 2*wide), remove("low"))
	p.trimmed()
	moves, stop := 0, errors.New("stop")
	require.ErrorIs(t, p.Compact(func(bytes uint64) error {
		if bytes > 0 {
			moves++
		}
		if moves < 2 {
			return nil
		}
		c.apply(t, p, write("a", 3, 0, 512))
		require.Equal(t, c, read(t, elasticKind.mustOpen(t, ram.NewBytes(below.AfterCut(), false))))
		return stop
	}), stop)
}

func TestCompactionPassesOverAnUnreadableExtent(t *testing.T) {
	var bad atomic.Uint64
	below := &faulty.Injector{Disk: ram.NewBytes(elasticKind.empty(t, small), false), Before: func(r *block.Request) error {
		if r.Op == block.Read && r.Offset != 0 && r.Offset == bad.Load() {
			return block.ErrMedium
		}
		return nil
	}}
	p, c := elasticKind.mustOpen(t, below), content{}
	c.apply(t, p, fresh("low", 3*wide), write("low", 1, 0, 3*wide), fresh("a", 3*wide), write("a", 2, 0, 3*wide), remove("low"))
	p.trimmed()
	bad.Store(p.at(3))
	require.ErrorIs(t, p.Compact(unpaced), block.ErrMedium)
	p.trimmed()
	require.Equal(t, p.at(4), p.Needs())
	bad.Store(0)
	p.check(t)
	require.Equal(t, c, read(t, p))
}

// Releases up to 0.2 refuse a pool with the records that a move needs.
func TestNothingMovesBeforePartialExtentsAreAllowed(t *testing.T) {
	p := oldSlabs(t, small, minExtent).open(t, Elastic{})
	content{}.apply(t, p, fresh("low", minExtent), write("low", 1, 0, 512), fresh("a", minExtent), write("a", 2, 0, 512), remove("low"))
	require.NoError(t, p.Compact(unpaced))
	require.NotZero(t, p.Slack())
}

func TestCompactionAndCutsUnderLoad(t *testing.T) {
	below := newSlabs(faulty.New(fill(0xee, 4*small), faulty.Options{Late: true}), slab)
	require.NoError(t, CreateElastic(below, minExtent))
	p := below.open(t, Elastic{AllowPartial: always})
	d := withVolume(t, p, 200<<10)
	var done atomic.Bool
	admin := background(func() (err error) {
		for ; err == nil && !done.Load(); time.Sleep(time.Millisecond) {
			err = p.Snapshot(Pair{"a", "a@1"})
			time.Sleep(time.Millisecond)
			err = cmp.Or(err, p.Delete("a@1"), p.Compact(unpaced), p.Cut(below.size.Store))
		}
		return err
	})
	disktest.Stress(t, d, 1000)
	done.Store(true)
	require.NoError(t, <-admin)
	want := contentOf(t, d)
	require.NoError(t, d.Close())
	p.check(t)
	require.NoError(t, p.Close())
	require.Equal(t, want, contentOf(t, use(t, below.open(t, Elastic{}), "a")))
}

func TestCutLeavesAFrozenOrGrowingPoolAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, granted := oldSlabs(t, 4*mib, 64<<10), make(chan struct{})
		p := s.open(t, Elastic{Grow: func(size uint64) error {
			defer func() { <-granted }()
			return s.grow(size)
		}})
		d := withVolume(t, p, 4*mib)
		never := func(uint64) { t.Error("the disk must not shrink") }
		require.NoError(t, p.Freeze())
		require.ErrorIs(t, p.Cut(never), ErrFrozen)
		p.Thaw()

		done := async(d, writeOf(1, 0, 2*mib))
		synctest.Wait()
		require.NoError(t, p.Cut(never))
		close(granted)
		require.NoError(t, <-done)
	})
}

// A write that has waited for a move would copy the extent once more, which a full pool refuses.
func TestMovedExtentIsUnsharedWhenWritesGoOn(t *testing.T) {
	const extents, watchers = 4, 2
	p, c := elasticKind.mustOpen(t, ram.NewBytes(elasticKind.empty(t, 2*small), false)), content{}
	c.apply(t, p, fresh("low", extents*wide), write("low", 1, 0, extents*wide), fresh("a", extents*wide), write("a", 2, 0, extents*wide), remove("low"))
	p.trimmed()
	d := use(t, p, "a")
	var done atomic.Bool
	// A mutex that is held so long serves its waiters in order. So a watcher comes between any two steps of a move.
	watch := func() (err error) {
		for err == nil && !done.Load() {
			p.meta.locked(func() {
				time.Sleep(2 * time.Millisecond)
				lock := d.change.TryAcquire(0, extents-1)
				if lock == nil {
					return
				}
				defer d.change.Release(lock)
				for n := range uint32(extents) {
					if p.meta.state.all.shared(d.volume.slot(n) - 1) {
						err = errors.New("an extent is open to writes, and still has the move's reference")
					}
				}
			})
		}
		return err
	}
	var results []<-chan error
	for range watchers {
		results = append(results, background(watch))
	}
	time.Sleep(10 * time.Millisecond)
	err := compacted(p, c)
	done.Store(true)
	for _, result := range results {
		require.NoError(t, <-result)
	}
	require.NoError(t, err)
}

// The next backup must neither miss a change nor read whole extents, also if the volume's table has changed its length.
func TestCompactionKeepsChangesExact(t *testing.T) {
	const extents, longTable = 4, (leafSize + 1) * wide
	for name, sizes := range map[string][2]uint64{"same": {extents * wide, extents * wide}, "grown": {extents * wide, longTable}, "shrunk": {longTable, extents * wide}} {
		t.Run(name, func(t *testing.T) {
			p, c := elasticKind.mustOpen(t, ram.NewBytes(elasticKind.empty(t, 4*small), false)), content{}
			c.apply(t, p, fresh("low", 4*extents*wide), write("low", 1, 0, 4*extents*wide), fresh("a", int(sizes[0])), write("a", 2, 0, extents*wide),
				lateSnapshot("a", "a@backup+0"), resize("a", int(sizes[1])), lateSnapshot("a", "a@backup+1"))
			p.AllowPartialExtents(func() bool { return false }) // so only the tracking knows the granules
			for n := range extents {
				c.apply(t, p, write("a", 3, n*wide+minGranule, 512))
			}
			p.AllowPartialExtents(always)
			c.apply(t, p, lateSnapshot("a", "a@backup+2"), remove("low"), compacted)
			require.EqualValues(t, extents*minGranule, changedBytes(t, p, "a@backup+1", "a@backup+2", c["a@backup+1"], c["a@backup+2"]))
			changedBytes(t, p, "a@backup+0", "a@backup+2", c["a@backup+0"], c["a@backup+2"])
		})
	}
}
