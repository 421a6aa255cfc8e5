package pool

import (
	"maps"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// withParents gives a volume four partial extents, whose parents are the pool's first four.
var withParents = []step{
	fresh("a", 4*wide), write("a", 1, 0, 4*wide), snapshot("a"),
	write("a", 2, minGranule, 512), write("a", 2, wide+512, 512), write("a", 2, 2*wide+512, 512), write("a", 2, 3*wide+512, 512),
}

// badParent returns a pool after withParents, whose first extent and its child are unreadable while bad is set.
func (k poolKind) badParent(t *testing.T) (p *Pool, c content, bad *atomic.Bool) {
	bad, c = new(atomic.Bool), content{}
	p = k.mustOpen(t, faulty.New(k.empty(t, small), faulty.Options{Fail: func(r *block.Request) error {
		if bad.Load() && r.Op == block.Read && (r.Offset == p.at(0) || r.Offset == p.at(4)+minGranule) {
			return block.ErrMedium
		}
		return nil
	}}))
	c.apply(t, p, withParents...)
	bad.Store(true)
	return p, c, bad
}

func TestFailedMergeIsRepeated(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		synctest.Test(t, func(t *testing.T) {
			p, c, bad := k.badParent(t)
			c.apply(t, p, remove("a@1"), settled(1))
			require.ErrorIs(t, p.MergeError(), block.ErrMedium)
			time.Sleep(mergeRetry)
			c.apply(t, p, settled(1))
			require.ErrorIs(t, p.MergeError(), block.ErrMedium)
			bad.Store(false)
			c.apply(t, p, settled(1))
			time.Sleep(mergeRetry)
			c.apply(t, p, settled(0))
			require.NoError(t, p.MergeError())
			require.Equal(t, c, read(t, p))
		})
	})
}

// An unreadable parent costs the other volumes its own space, and only while it is unreadable.
func TestFullPoolWithAnUnreadableParent(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		p, c, bad := k.badParent(t)
		p.merger.stop()
		c.apply(t, p, remove("a@1"), fresh("old", wide), write("old", 3, 0, wide))
		require.NoError(t, p.MoveToTrash("old"))
		delete(c, "old")
		_, free := p.Space()
		last := int(free) - wide
		c.apply(t, p, fresh("b", int(free)), write("b", 4, 0, last))
		require.ErrorIs(t, write("b", 5, last, wide)(p, c), block.ErrNoSpace)
		bad.Store(false)
		c.apply(t, p, write("b", 5, last, wide))
		require.Equal(t, c, read(t, p))
	})
}

// The cluster's log is such a volume.
func TestMergesDoNotDelayAThickVolume(t *testing.T) {
	p, c := fixedKind.mustOpen(t, ram.NewBytes(fixedKind.empty(t, small), false)), content{}
	p.merger.stop()
	c.apply(t, p, withParents...)
	d, err := p.Thick(t.Context(), "log", wide)
	require.NoError(t, err)
	c.apply(t, p, remove("a@1"))
	merged, err := p.merger.mergeNext()
	require.True(t, merged && err == nil, err)
	stable := p.commits.stable.Load()
	require.NoError(t, block.Do(d, &block.Request{Op: block.Write, Length: 512, Pieces: [][]byte{fill(1, 512)}, FUA: true}))
	require.NoError(t, block.Sync(d))
	require.Equal(t, stable, p.commits.stable.Load(), "it has waited for the journal")
}

// A migration is given up while a volume merges.
func TestMergesGoOnAfterThaw(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		below := &jitter{Disk: ram.NewBytes(elasticKind.empty(t, small), false)}
		p, c := elasticKind.mustOpen(t, below), content{}
		c.apply(t, p, withParents...)
		c.apply(t, p, remove("a@1"))
		require.NoError(t, p.Freeze())
		time.Sleep(time.Second)
		require.NotZero(t, p.PartialExtents())
		require.False(t, p.Merging())
		p.Thaw()
		p.trimmed()
		require.Zero(t, p.PartialExtents())
		require.Equal(t, c, read(t, p))
	})
}

// One request fails, each in turn. The pool goes on, and loses nothing in a power cut afterwards.
func TestPartialErrors(t *testing.T) {
	const g = minGranule
	list := append(withParents[:5:5],
		snapshot("a"), write("a", 3, 2*g, 512), write("a", 4, wide+3*g, 2*g), remove("a@2"), write("a", 5, 3*g, 512), write("a", 6, g, 512),
		put("a", 0, wide+g, 512, block.WriteZeroes), newJournal, remove("a@1"), write("a", 7, 2*wide+2*g, 512), resize("a", 2*wide+512), resize("a", 4*wide))
	eachKind(t, func(t *testing.T, k poolKind) {
		empty := k.empty(t, small)
		for n := 1; ; n += tier.Pick(3, 1, 1) {
			var left atomic.Int32
			below := faulty.New(empty, faulty.Options{Seed: uint64(n), Fail: func(*block.Request) error {
				if left.Add(-1) == 0 {
					return block.ErrMedium
				}
				return nil
			}})
			p, before, after := k.mustOpen(t, below), content{}, content{}
			left.Store(int32(n))
			var err error
			for i := 0; i < len(list) && err == nil; i++ {
				before = maps.Clone(after)
				err = list[i](p, after)
				p.trimmed()
			}
			if left.Swap(0) > 0 {
				require.NoError(t, err)
				return
			}
			afterCut := func() content { return read(t, k.mustOpen(t, ram.NewBytes(below.AfterCut(), false))) }
			require.NoError(t, between(afterCut(), before, after), "request %d", n)
			now := read(t, p)
			require.NoError(t, between(now, before, after), "request %d", n)
			now.apply(t, p, fresh("b", 8*wide), write("b", 9, 0, 8*wide))
			p.check(t)
			require.Zero(t, p.meta.state.partials.reserved)
			require.Equal(t, now, afterCut(), "request %d", n)
		}
	})
}

// A write to a full pool waits for one merge, not for all.
func TestFullPoolMergesWhatItNeeds(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		p, c, bad := k.badParent(t)
		bad.Store(false)
		p.merger.stop()
		c.apply(t, p, remove("a@1"))
		_, free := p.Space()
		c.apply(t, p, fresh("b", int(free)), write("b", 4, 0, int(free)-3*wide), settled(3))
	})
}

// Close waits for the merge under way, and for no other. The next user goes on with them.
func TestCloseEndsMerges(t *testing.T) {
	eachKind(t, func(t *testing.T, k poolKind) {
		synctest.Test(t, func(t *testing.T) {
			var closed atomic.Bool
			below := faulty.New(k.empty(t, small), faulty.Options{Fail: func(r *block.Request) error {
				assert.False(t, closed.Load(), "%s after Close", r.Op)
				return nil
			}})
			p, c := k.mustOpen(t, slowReads{below}), content{}
			c.apply(t, p, withParents...)
			c.apply(t, p, remove("a@1"), fresh("b", wide), fresh("c", wide))
			synctest.Wait()
			require.NoError(t, p.Close())
			closed.Store(true)
			time.Sleep(time.Minute)
			closed.Store(false)
			require.Equal(t, 3, p.PartialExtents())
			p = k.mustOpen(t, below)
			c.apply(t, p, settled(0))
			require.Equal(t, c, read(t, p))
		})
	})
}

// slowReads takes a second for each read.
type slowReads struct{ block.Disk }

func (d slowReads) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		submit := func() { d.Disk.Submit(queue, []*block.Request{r}) }
		if r.Op == block.Read {
			time.AfterFunc(time.Second, submit)
		} else {
			submit()
		}
	}
}

// The journal of an elastic pool names a parent beyond all extents that are mapped.
func TestParentAtTheEnd(t *testing.T) {
	below := ram.NewBytes(elasticKind.empty(t, 2*small), false)
	p, c := elasticKind.mustOpen(t, below), content{}
	p.merger.stop()
	c.apply(t, p, fresh("b", 70*wide), write("b", 1, 0, 70*wide), fresh("a", wide), write("a", 2, 0, wide), remove("b"),
		snapshot("a"), write("a", 3, 512, 512), remove("a@1"), newJournal)
	again := elasticKind.mustOpen(t, below)
	require.Equal(t, p.Needs(), again.Needs())
	require.Equal(t, c, read(t, again))
}

// After a revert, the volume is the last to map the parent of a snapshot's extent.
func TestWriteLeavesAParentToTheMerger(t *testing.T) {
	p, c := fixedKind.mustOpen(t, ram.NewBytes(fixedKind.empty(t, small), false)), content{}
	c.apply(t, p, fresh("a", wide), write("a", 1, 0, wide), snapshot("a"), write("a", 2, 512, 512), snapshot("a"),
		revert("a"), remove("a@1"), settled(1), write("a", 3, 1024, 512), settled(0))
	require.Equal(t, c, read(t, p))
}
