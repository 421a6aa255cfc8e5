package clusterpool_test

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/slab"
)

// writeFault fails the writes that begin with a text, on one LUN or on all.
type writeFault struct {
	lun  string
	head []byte
}

type faultyRegistry struct {
	block.Registry
	lun   string
	fault *atomic.Pointer[writeFault]
}

func (r faultyRegistry) Submit(queue int, batch []*block.Request) {
	for _, q := range batch {
		if f := r.fault.Load(); f != nil && (f.lun == "" || f.lun == r.lun) && q.Op == block.Write && bytes.HasPrefix(q.Pieces[0], f.head) {
			q.Finish(block.ErrMedium, false)
		} else {
			r.Registry.Submit(queue, []*block.Request{q})
		}
	}
}

// withWriteFaults is inBed for a mirror on x and y, some of whose writes a test fails.
func withWriteFaults(t *testing.T, test func(*bed, *atomic.Pointer[writeFault])) {
	synctest.Test(t, func(t *testing.T) {
		var fault atomic.Pointer[writeFault]
		luns := pooltest.Storage{x: pooltest.NewLUN(pooltest.Standard, x, lunSize), y: pooltest.NewLUN(pooltest.Standard, y, lunSize)}
		b := newBed(t, pooltest.Config{Open: func(ctx context.Context, node string, l *catalog.LUN, instance int) (block.Registry, func() error, error) {
			r, done, err := luns.Open(ctx, node, l, instance)
			if err != nil {
				return nil, nil, err
			}
			return faultyRegistry{r, l.String(), &fault}, done, nil
		}}, "a", "b", "c")
		b.luns = luns
		b.setRules(x)
		b.setRules(y)
		b.makePool(2, x, y)
		test(b, &fault)
	})
}

// Its header would go on naming legs as current that are not.
func TestLegThatTakesNoHeaderIsDropped(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		fault.Store(&writeFault{y, []byte("RINGOLEG")})
		b.open("a", "v") // the header gets the VM's definition
		require.Equal(b, 1, b.volume("v").Count(catalog.Current))
	})
}

// failOnBothAfterLanding has a write to the first block fail on both legs, although it has changed the one on x. The
// block holds ones before.
func (b *bed) failOnBothAfterLanding(d block.Disk, fault *atomic.Pointer[writeFault]) {
	fault.Store(&writeFault{"", fillHead(2)})
	require.Error(b, write(d, 0, 2))
	b.flip(x, 1)
}

// The next owner would have to distrust all that was written lately.
func TestReleaseEqualizesTheBlocksOfAFailedWrite(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.failOnBothAfterLanding(d, fault)
		require.NoError(b, d.Close())
		require.Zero(b, b.volume("v").Legs[0].Fence, "the release is drained")
		require.Len(b, b.places(x, 1), 1)
	})
}

func TestVolumeIsReleasedAsUnequalIfItCannotBeEqualized(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.failOnBothAfterLanding(d, fault)
		fault.Store(&writeFault{"", fillHead(1)})
		require.NoError(b, d.Close())
		b.await("the release", time.Minute, func() bool { return b.volume("v").Holder.Kind != catalog.HAVM })
		require.NotZero(b, b.volume("v").Legs[0].Fence, "it is taken over as after a crash")
	})
}

func TestMarksStayWhileALegIsStale(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.luns[y].SetPower(false)
		b.put(d, 0, 2)
		require.NoError(b, d.Close()) // which sweeps twice
		b.await("the release", time.Minute, func() bool { return b.volume("v").Holder.Kind != catalog.HAVM })
		b.luns[y].SetPower(true)
		b.awaitCopies(2)
		b.luns[x].SetPower(false)
		b.expect(b.open("b", "v"), 0, 2)
	})
}

func TestHeadersNameNoLegThatIsBeingResynced(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.luns[y].SetPower(false)
		b.put(d, 0, 2)
		var copying atomic.Bool
		b.setRules(y, func(c *pooltest.Command) (pooltest.Timing, bool) {
			long := c.Op == block.Write && c.Length > 16*blockSize
			return pooltest.Timing{Send: never}, long && !copying.Swap(true)
		})
		b.luns[y].SetPower(true)
		b.await("the resync", 2*time.Minute, copying.Load)
		require.NoError(b, b.pool("a").SetCopies("v", 1)) // which is written to the headers
		time.Sleep(100 * time.Millisecond)
		next := b.adopt(x, y)
		require.Equal(b, 1, next.volume("v").Count(catalog.Current))
	})
}

// The removal is committed after its proposer has given up. An adoption would miss a leg that the headers name.
func TestLegIsFreedOnlyWhenTheHeadersNoLongerNameIt(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		b.create("a", "v")
		b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
			fate := prompt(c)
			if c.Update != nil && c.Update.RemoveLeg != 0 {
				fate.Delay = 6 * time.Second
				time.AfterFunc(fate.Delay-time.Millisecond, func() { fault.Store(&writeFault{"", []byte("RINGOLEG")}) })
			}
			return fate
		})
		require.NoError(b, b.pool("a").SetCopies("v", 1))
		time.Sleep(20 * time.Second)
		require.Equal(b, 1, b.volume("v").Count(catalog.Removed))
		fault.Store(nil)
		b.await("the freeing", time.Minute, func() bool { return len(b.volume("v").Legs) == 1 })
		b.adopt(x, y)
	})
}

// The source has not frozen the volume, and has written since the destination began to follow it.
func TestArrivalThatBecomesAFailoverReadsTheVolumeAnew(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		d := b.create("a", "v")
		to := b.arrive("b")
		b.put(d, 0, 1)
		b.snapshot("v", "s")
		b.put(d, 0, 2)
		b.powerCut("a")
		b.move("b", false)
		require.NoError(b, to.Arrived())
		b.expect(to, 0, 2)
	})
}

// A new volume's slabs may hold anything, such as the marks of a deleted volume on only one of its legs.
func TestCreationReadsNoMarks(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		var reads atomic.Int32
		size := slab.Size(b.state().Pools["p"].Slab)
		for _, lun := range []string{x, y} {
			b.setRules(lun, func(c *pooltest.Command) (pooltest.Timing, bool) {
				if c.Op == block.Read && (c.Offset-size.Offset(0))%uint64(size) == slab.BitmapOffset {
					reads.Add(1)
				}
				return pooltest.Timing{}, false
			})
		}
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		require.Zero(b, reads.Load())
	})
}
