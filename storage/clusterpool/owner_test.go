package clusterpool_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/pool"
)

// loseUpdates lets the log lose some of the owners' proposals.
func (b *bed) loseUpdates(which func(*catalog.Update) bool) {
	b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
		fate := prompt(c)
		fate.Lost = c.Update != nil && which(c.Update)
		return fate
	})
}

func TestVMGetsNoVolumeThatItMayNotWrite(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		for _, node := range []string{"a", "b"} {
			_, err := b.pool(node).OpenForVM("v", haVM("v"), clusterpool.Definition{})
			require.ErrorContains(b, err, "in use")
		}
		b.put(d, 0, 1)
		b.snapshot("v", "s")
		for _, name := range []string{"absent", "v@s"} {
			_, err := b.pool("b").OpenForVM(name, haVM("v"), clusterpool.Definition{})
			require.Error(b, err)
			_, err = b.pool("b").OpenArriving(name, catalog.Holder{Kind: catalog.HAVM, Name: "v"}, clusterpool.Definition{})
			require.Error(b, err)
		}
	})
}

func TestVMRestartsWhileATaskHoldsItsVolume(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		c, err := b.pool("a").Capture(pool.Pair{Volume: "v", Snapshot: "v@s"})
		require.NoError(b, err)
		defer c.Drop()
		require.NoError(b, d.Close())
		b.put(b.open("a", "v"), 0, 1)
	})
}

func TestVolumeReturnsToANodeThatStillHasItsOldDisk(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		old := b.create("a", "v")
		b.put(b.failOver("b"), 0, 1)
		d := b.failOver("a")
		b.expect(d, 0, 1)
		_ = old.Close() // it cannot flush
		_, err := b.pool("a").OpenForVM("v", haVM("v"), clusterpool.Definition{})
		require.ErrorContains(b, err, "in use")
		b.put(d, 0, 2)
	})
}

// The release may still be applied, and a write of the closed disk may still land.
func TestVolumeIsNotOpenedTwiceInOneEpoch(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		epoch := b.volume("v").Epoch
		var lost atomic.Bool
		b.loseUpdates(func(u *catalog.Update) bool { return u.Release != "" && !lost.Swap(true) })
		require.NoError(b, d.Close())
		b.open("a", "v")
		require.Greater(b, b.volume("v").Epoch, epoch)
	})
}

func TestRevertIsAllowedAfterATasksReleaseWasLost(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		b.snapshot("v", "s")
		d, err := b.pool("a").Volume("v")
		require.NoError(b, err)
		require.ErrorContains(b, b.pool("a").CheckRevert("v", "vm"), "in use")
		b.loseUpdates(func(u *catalog.Update) bool { return u.Release != "" })
		require.NoError(b, d.Close())
		require.Equal(b, "a", b.volume("v").Owner)
		require.NoError(b, b.pool("a").CheckRevert("v", "vm"))
		require.ErrorContains(b, b.pool("b").CheckRevert("v", "vm"), "in use")
		b.Cluster.Log.SetFate(prompt)
		require.NoError(b, b.pool("a").Revert(pool.Pair{Volume: "v", Snapshot: "v@s"}))
	})
}

func TestReleaseCommitsWhatWasNotFlushed(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		time.Sleep(time.Second) // the first report is over
		require.NoError(b, block.WriteAt(d, filled(1), 0))
		require.NoError(b, d.Close())
		require.NotZero(b, b.volume("v").Used)
		b.expect(b.open("b", "v"), 0, 1)
	})
}

func TestReleaseWithAWriteInDoubtFences(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		other := b.create("a", "other")
		b.put(other, 0, 1)
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		d, err := b.pool("a").Volume("v")
		require.NoError(b, err)
		time.Sleep(time.Second)
		b.luns[x].SetAbortLimit(time.Second)
		b.luns[x].StallWrite()
		defer b.luns[x].FinishWrite()
		startWrite(other, 0, 2) // doubt is kept by route, not by volume
		b.luns[x].SetCut("a", true)
		time.Sleep(5 * time.Second)
		require.NoError(b, d.Close())
		b.await("the release", time.Minute, func() bool { return b.volume("v").Owner == "" })
		require.False(b, b.volume("v").Handed)
	})
}

func TestReleaseKeepsTheSlabsOfAStaleLeg(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		d := b.create("a", "v")
		for at := uint64(0); at < 2<<20; at += 64 << 10 {
			b.put(d, at, 1)
		}
		b.loseUpdates(func(u *catalog.Update) bool { return u.Resync != nil })
		fault.Store(&writeFault{y, fillHead(2)})
		b.put(d, 0, 2)
		require.NoError(b, block.Do(d, &block.Request{Op: block.Discard, Length: volumeSize}))
		require.NoError(b, block.Sync(d))
		time.Sleep(time.Second)
		require.NoError(b, d.Close())
		b.await("the release", time.Minute, func() bool { return b.volume("v").Holder.Kind != catalog.HAVM })
		require.GreaterOrEqual(b, b.volume("v").Length, uint32(3), "the map of the stale leg names 2 MiB of data")
	})
}

func TestVolumeThatIsLargerThanTheCatalogSaysDoesNotShrink(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		p := b.pool("a")
		require.NoError(b, p.Create("v", volumeSize))
		b.snapshot("v", "small")
		require.NoError(b, p.ResizeKeeping("v", 2*volumeSize))
		d := b.open("a", "v")
		b.put(d, volumeSize, 1)
		require.NoError(b, d.Close())
		b.snapshot("v", "large")
		require.NoError(b, p.Revert(pool.Pair{Volume: "v", Snapshot: "v@small"}))
		b.loseUpdates(func(u *catalog.Update) bool { return u.Content != nil })
		require.Error(b, p.Revert(pool.Pair{Volume: "v", Snapshot: "v@large"}))
		require.EqualValues(b, volumeSize, b.volume("v").Size)
		b.Cluster.Log.SetFate(prompt)
		b.expect(b.open("a", "v"), volumeSize, 1)
	})
}

// Its slabs may have the private pool of a deleted volume.
func TestVolumeIsNotMadeWithoutANewPrivatePool(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		fault.Store(&writeFault{"", []byte("RINGOPOL")})
		require.ErrorIs(b, b.pool("a").Create("v", volumeSize), block.ErrMedium)
	})
}

// A rebuild would not find what is written to such slabs.
func TestVolumeDoesNotOpenOnSlabsThatTakeNoLabel(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		d := b.create("a", "v")
		labelled := b.volume("v").Labelled
		b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
			if c.Update != nil {
				c.Update.Labelled = 0 // as if the owner died before it has reported its labels
			}
			return prompt(c)
		})
		for at := uint64(0); at < uint64(labelled)<<20; at += 64 << 10 {
			b.put(d, at, 1)
		}
		b.powerCut("a")
		fault.Store(&writeFault{"", []byte("RINGOSLB")})
		b.move("b", false)
		_, err := b.pool("b").OpenForVM("v", haVM("v"), clusterpool.Definition{})
		require.ErrorIs(b, err, block.ErrMedium)
	})
}
