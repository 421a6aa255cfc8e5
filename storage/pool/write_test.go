package pool

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// Which writes to the second extent make it partial, after a snapshot.
func TestWhichWritesArePartial(t *testing.T) {
	const g = minGranule
	for name, x := range map[string]struct {
		steps   []step
		partial int
	}{
		"a granule at its start":   {[]step{write("a", 2, wide, g)}, 1},
		"two at its start":         {[]step{write("a", 2, wide, 2*g)}, 0},
		"one after the first":      {[]step{write("a", 2, 0, wide), write("a", 2, wide, g)}, 0},
		"the start of the volume":  {[]step{write("a", 2, 0, g)}, 0},
		"its second half":          {[]step{write("a", 2, wide+2*g, 2*g)}, 1},
		"more than half":           {[]step{write("a", 2, wide+g, 2*g+512)}, 0},
		"one that it owns already": {[]step{remove("a@1"), write("a", 2, wide+g, g)}, 0},
	} {
		p, c := fixedKind.mustOpen(t, ram.NewBytes(fixedKind.empty(t, small), false)), content{}
		p.merger.stop()
		c.apply(t, p, fresh("a", 2*wide), write("a", 1, 0, 2*wide), snapshot("a"))
		c.apply(t, p, x.steps...)
		require.Equal(t, x.partial, p.PartialExtents(), name)
		require.Equal(t, c, read(t, p), name)
	}
}

// First writes leave half of the limit to those after a snapshot.
func TestLimitOfFirstWrites(t *testing.T) {
	p, c := fixedKind.mustOpen(t, faulty.New(fixedKind.empty(t, small), faulty.Options{Plain: true})), content{}
	limit := p.meta.state.partials.limit
	c.apply(t, p, fresh("a", limit*wide))
	for i := range limit {
		c.apply(t, p, write("a", 1, i*wide+512, 512))
	}
	require.Equal(t, limit/2, p.PartialExtents())
	require.Equal(t, c, read(t, p))
}

// An elastic pool whose journal has no room writes whole extents.
func TestElasticLimit(t *testing.T) {
	p, c := elasticKind.mustOpen(t, ram.NewBytes(elasticKind.empty(t, small), false)), content{}
	c.apply(t, p, fresh("a", wide))
	p.meta.admitted = shareBlocks * runsPerBlock
	c.apply(t, p, write("a", 1, 512, 512), settled(0))
}

// Needs covers what a guest's flush adds to the journal.
func TestFlushesCountForNeeds(t *testing.T) {
	p := elasticKind.mustOpen(t, ram.NewBytes(elasticKind.empty(t, small), false))
	content{}.apply(t, p, fresh("a", wide), write("a", 1, 512, 512))
	require.Equal(t, p.commits.journal.next, p.grower.journalEnd)
}

// A write is padded where its extents lack data, and nowhere else: others may write there meanwhile.
func TestPadding(t *testing.T) {
	const g = minGranule
	eachKind(t, func(t *testing.T, k poolKind) {
		var p *Pool
		var written uint64
		p, c := k.mustOpen(t, faulty.New(k.empty(t, small), faulty.Options{Plain: true, Fail: func(r *block.Request) error {
			if p != nil && r.Op == block.Write && r.Offset >= p.at(0) && r.Offset < p.at(1) {
				written += min(r.Length, p.at(1)-r.Offset)
			}
			return nil
		}})), content{}
		c.apply(t, p, fresh("a", 2*wide), write("a", 1, wide-512, 1024), write("a", 2, 3*g-512, 1024), settled(1))
		require.EqualValues(t, 2*g+512, written)
		require.Equal(t, c, read(t, p))
		// The rest of it has never been written.
		c.apply(t, p, put("a", 0, 3*g, 512, block.WriteZeroes))
		require.Equal(t, c, read(t, p))
	})
}

// The rest of a new extent is cleared once, also on a disk that offers WriteZeroes and then refuses it.
func TestClearingOfANewExtent(t *testing.T) {
	for _, answer := range []error{nil, block.ErrUnsupported} {
		cleared := 0
		p, c := fixedKind.mustOpen(t, faulty.New(fixedKind.empty(t, small), faulty.Options{Fail: func(r *block.Request) error {
			if r.Op != block.WriteZeroes {
				return nil
			}
			cleared += int(r.Length)
			return answer
		}})), content{}
		c.apply(t, p, fresh("a", wide), write("a", 1, 512, 512))
		require.Equal(t, c, read(t, p))
		if answer == nil {
			require.Equal(t, wide-512, cleared)
		}
	}
}

// Missing granules read from the base, or as zeroes where those hide it, through merges and restarts.
func TestPartialOverABase(t *testing.T) {
	const g = minGranule
	k := elasticKind
	k.opener = func(d block.Disk) (*Pool, error) {
		return OpenElastic(d, Elastic{Base: ram.NewBytes(fill(0xbb, 2*wide), true)})
	}
	below := ram.NewBytes(k.empty(t, small), false)
	p, c := k.mustOpen(t, below), content{"a": fill(0xbb, 2*wide)}
	require.NoError(t, p.Create("a", 2*wide))
	for i, s := range []step{
		write("a", 1, g+512, 512), put("a", 0, wide, wide, block.WriteZeroes), write("a", 2, wide+g+512, 512), settled(2),
		snapshot("a"), write("a", 3, 2*g, 512), write("a", 4, wide+2*g, 512), remove("a@1"), settled(2), newJournal,
		write("a", 5, 0, wide), write("a", 6, wide, wide), settled(0),
	} {
		c.apply(t, p, s)
		require.Equal(t, c, read(t, p), "step %d", i)
		require.Equal(t, c, read(t, k.mustOpen(t, below)), "step %d", i)
	}
	p.check(t)
}

// A write that waits for the merge of its extent can be aborted.
func TestAbortDuringAMerge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, c := elasticKind.mustOpen(t, slowReads{ram.NewBytes(elasticKind.empty(t, small), false)}), content{}
		c.apply(t, p, withParents...)
		d := use(t, p, "a")
		c.apply(t, p, remove("a@1"))
		synctest.Wait()
		began := time.Now()
		done := background(func() error { return block.WriteAt(d, fill(3, minGranule), 2*minGranule) })
		synctest.Wait()
		d.Abort(func(*block.Request) bool { return true })
		require.ErrorIs(t, <-done, block.ErrAborted)
		require.Zero(t, time.Since(began))
		require.NoError(t, d.Close())
		p.trimmed()
		require.Equal(t, c, read(t, p))
	})
}

// A write has waited for space that it no longer needs, and its volume is closed in a frozen pool.
func TestNeedlessWaitForSpaceEndsInAFrozenPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		frozen, grown := false, make(chan error)
		defer close(grown)
		p, err := OpenElastic(faulty.New(elasticKind.empty(t, groupHead+wide), faulty.Options{Fail: func(r *block.Request) error {
			assert.False(t, frozen, "%s in a frozen pool", r.Op)
			return nil
		}}), Elastic{Grow: func(uint64) error { return <-grown }})
		require.NoError(t, err)
		content{}.apply(t, p, fresh("a", wide), write("a", 1, 0, wide), snapshot("a"))
		d := use(t, p, "a")
		done := background(func() error { return block.WriteAt(d, fill(2, 512), 0) })
		synctest.Wait()
		require.NoError(t, p.Delete("a@1"))
		require.NoError(t, p.Freeze())
		frozen = true
		require.NoError(t, d.Close())
		require.ErrorIs(t, <-done, block.ErrGone)
	})
}
