package clusterpool_test

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/route"
)

// The destination has read a journal change that is whole on one leg only, and that leg is lost with the
// source. Whatever it appended to the journal of the other leg would lie behind a gap.
func TestFailoverToTheDestinationDoesNotAppendToATornJournal(t *testing.T) {
	const extent, extents = 64 << 10, 256 // their records need two blocks
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", (extents+2)*extent))
		d := b.open("a", "v")
		b.put(d, 0, 1)
		to := b.arrive("b")
		for i := uint64(extents); i > 0; i-- { // backwards, so that each has a record
			require.NoError(b, block.WriteAt(d, filled(2), i*extent))
		}
		lunOf := func(leg int) string { return b.state().LUNs[b.volume("v").Legs[leg].Runs[0].LUN].String() }
		var torn atomic.Int32
		b.setRules(lunOf(1), func(c *pooltest.Command) (pooltest.Timing, bool) {
			if c.Node != "a" || c.Op != block.Write || c.Length <= blockSize || !bytes.HasPrefix(c.Head(), []byte("RINGOJNL")) {
				return pooltest.Timing{}, false
			}
			clear(c.Head()) // all but its first sector lands
			torn.Add(1)
			return pooltest.Timing{Answer: time.Second}, true
		})
		start(func() error { return block.Sync(d) })
		time.Sleep(600 * time.Millisecond) // the destination reads the first leg
		require.EqualValues(b, 2, torn.Load(), "both copies of the change")
		b.powerCut("a")
		b.luns[lunOf(0)].SetPower(false)

		b.move("b", false)
		require.NoError(b, to.Arrived())
		b.put(to, (extents+1)*extent, 3)
		b.powerCut("b")
		last := b.failOver("c")
		b.expect(last, 0, 1)
		b.expect(last, (extents+1)*extent, 3)
	})
}

func TestArrivalGetsNoVolumeThatAnotherVMOfItsNodeHas(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		to := b.arrive("b")
		to.OnResize(func() {})
		require.NoError(b, d.Close())
		other, err := b.pool("b").OpenForVM("v", catalog.Holder{Kind: catalog.LocalVM, Name: "other"}, clusterpool.Definition{})
		require.NoError(b, err)
		b.disks = append(b.disks, other)
		require.ErrorContains(b, to.Arrived(), "released meanwhile")
		require.ErrorIs(b, write(to, 0, 1), route.ErrRevoked)
	})
}

func TestArrivalGetsNoVolumeWhoseReleaseIsPending(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		b.create("a", "v")
		to := b.arrive("b")
		d := b.failOver("b")
		b.loseUpdates(func(u *catalog.Update) bool { return u.Release != "" })
		require.NoError(b, d.Close())
		require.ErrorContains(b, to.Arrived(), "released meanwhile")
	})
}

func TestArrivalFailsWithoutItsLUN(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		b.create("a", "v")
		b.luns[x].SetPower(false)
		_, err := b.pool("b").OpenArriving("v", catalog.Holder{Kind: catalog.HAVM, Name: "v"}, clusterpool.Definition{})
		require.Error(b, err)
	})
}

func TestRequestsWaitWhileTheTakeoverFails(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		d := b.create("a", "v")
		to, err := b.pool("b").OpenArriving("v", catalog.Holder{Kind: catalog.HAVM, Name: "v"}, clusterpool.Definition{Text: "name: changed"}) // so the headers are written
		require.NoError(b, err)
		b.disks = append(b.disks, to)
		fault.Store(&writeFault{"", []byte("RINGOLEG")})
		b.handOver(d, to, "b")
		held := startWrite(to, 0, 1)
		time.Sleep(3 * time.Second)
		require.Empty(b, held)
		require.ErrorContains(b, b.freeze(to), "not complete yet")
		to.Thaw()
		fault.Store(nil)
		require.NoError(b, <-held)
		b.expect(to, 0, 1)
	})
}

// The VM runs elsewhere and is assigned to the destination again, between two attempts of the takeover.
func TestLateTakeoverGetsNoVolumeThatHasBeenElsewhere(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		d := b.create("a", "v")
		to, err := b.pool("b").OpenArriving("v", catalog.Holder{Kind: catalog.HAVM, Name: "v"}, clusterpool.Definition{Text: "name: changed"}) // so the headers are written
		require.NoError(b, err)
		b.disks = append(b.disks, to)
		fault.Store(&writeFault{"", []byte("RINGOLEG")})
		b.handOver(d, to, "b")
		held := startWrite(to, 0, 1)
		time.Sleep(100 * time.Millisecond)
		fault.Store(nil)

		b.put(b.failOver("c"), 0, 2)
		require.Empty(b, held, "the next attempt has come too early for this test")
		b.move("b", false)
		require.ErrorIs(b, <-held, route.ErrRevoked)
		b.expect(b.open("b", "v"), 0, 2)
	})
}

func TestDiskClosesWhileItsTakeoverWaits(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		b.create("a", "v")
		to := b.arrive("b")
		b.move("b", false)
		held := startWrite(to, 0, 1)
		closed := start(to.Close)
		b.await("the end of Close", time.Second, func() bool { return len(closed) > 0 })
		require.ErrorIs(b, <-held, route.ErrRevoked)
	})
}

// freeze gives Freeze a second.
func (b *bed) freeze(disks ...*clusterpool.Disk) error {
	ctx, cancel := context.WithTimeout(b.Context(), time.Second)
	defer cancel()
	return clusterpool.Freeze(ctx, disks)
}

// The migration would hand over a volume that is not at rest.
func TestFreezeNeedsEachVolumeOfItsVMInItsEpoch(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		old := b.create("a", "v")
		require.NoError(b, b.pool("a").Create("w", volumeSize))
		openSecond := func() *clusterpool.Disk {
			d, err := b.pool("a").OpenForVM("w", haVM("v"), clusterpool.Definition{})
			require.NoError(b, err)
			b.disks = append(b.disks, d)
			return d
		}
		openSecond()
		b.move("b", false)
		d, second := b.failOver("a"), openSecond() // now both have the same epoch
		b.create("a", "other")
		require.ErrorContains(b, b.freeze(d), "not released yet")
		require.ErrorContains(b, b.freeze(old, second), "not released yet")
		require.NoError(b, b.freeze(d, second))
	})
}

func TestFreezeThatOutlastsItsMigrationLeavesTheVolumeRunning(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		b.setRules(x, firstWrite(fillHead(1), pooltest.Timing{Run: 2 * time.Second}))
		slow := startWrite(d, 0, 1)
		require.ErrorIs(b, b.freeze(d), context.DeadlineExceeded)
		d.Thaw()
		require.NoError(b, <-slow)
		time.Sleep(time.Second)
		next := startWrite(d, 0, 2)
		require.Len(b, next, 1)
		require.NoError(b, <-next)
	})
}

// The destination would not equalize the legs.
func TestFreezeEqualizesTheBlocksOfAFailedWrite(t *testing.T) {
	withWriteFaults(t, func(b *bed, fault *atomic.Pointer[writeFault]) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.failOnBothAfterLanding(d, fault)
		require.NoError(b, b.freeze(d))
		require.Len(b, b.places(x, 1), 1, "the legs are equal again")
		d.Thaw()
	})
}

func TestTakeoverDoesNotWaitForTheDiskOfTheLostNode(t *testing.T) {
	for _, luns := range [][]string{{"a:sdb", "b:sdb"}, {"a:sdb", "c:sdb"}, {"c:sdb", "a:sdb"}, {x, y}} {
		inBed(t, pooltest.Standard, 2, luns, func(b *bed) {
			d := b.create("a", "v")
			to := b.arrive("b")
			b.put(d, 0, 1)
			time.Sleep(time.Minute)
			b.isolate("a", true)
			b.powerCut("a")
			time.Sleep(300 * time.Millisecond) // so that a read of the journal is under way
			began := time.Now()
			b.move("b", false)
			require.NoError(b, to.Arrived())
			b.expect(to, 0, 1)
			b.put(to, 0, 2)
			require.Less(b, time.Since(began), 300*time.Millisecond, luns)
		})
	}
}
