package clusterpool_test

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/nfs/memserver"
)

// lateAnswer delays the answer to the first command of a kind, which the LUN carries out at once.
func lateAnswer(op block.Op) rule {
	var seen atomic.Bool
	return func(c *pooltest.Command) (pooltest.Timing, bool) {
		return pooltest.Timing{Answer: 100 * time.Millisecond}, c.Step == "" && c.Op == op && !seen.Swap(true)
	}
}

// failFlush has a disk drop its cache at one flush of d.
func (b *bed) failFlush(lun string, d block.Disk) {
	b.Helper()
	b.luns[lun].SetBroken(true)
	require.ErrorIs(b, block.Sync(d), block.ErrMedium)
	b.luns[lun].SetBroken(false)
}

// onEachDisk runs a test for the node's own disk and for a peer's, with and without checksums.
func onEachDisk(t *testing.T, f func(b *bed, lun string, d *clusterpool.Disk)) {
	for _, lun := range []string{"a:d", "b:d"} {
		for _, checksums := range []bool{true, false} {
			t.Run(fmt.Sprint(lun, " checksums=", checksums), func(t *testing.T) {
				inBed(t, pooltest.Standard, 1, []string{lun}, func(b *bed) {
					b.setChecksums(checksums)
					f(b, lun, b.createWritten("a"))
				})
			})
		}
	}
}

func TestWriteThatIsAnsweredAfterAFailedFlushIsRepeated(t *testing.T) {
	onEachDisk(t, func(b *bed, lun string, d *clusterpool.Disk) {
		other := b.create("a", "w")
		require.NoError(b, block.WriteAt(other, filled(9), 0))
		b.setRules(lun, lateAnswer(block.Write))
		written := start(func() error { return block.WriteAt(d, bytes.Repeat([]byte{2}, cachedBlocks*blockSize), 0) })
		time.Sleep(10 * time.Millisecond)
		b.failFlush(lun, other)
		require.NoError(b, <-written)
		require.NoError(b, block.Sync(d))
		b.expectCached(d, 2)
	})
}

func TestFlushThatOvertakesAFailedOneReleasesNothing(t *testing.T) {
	onEachDisk(t, func(b *bed, lun string, d *clusterpool.Disk) {
		other := b.create("a", "w")
		require.NoError(b, block.WriteAt(other, filled(9), 0))
		b.putCached(d, 2)
		b.setRules(lun, lateAnswer(block.Flush))
		b.luns[lun].SetBroken(true)
		failed := start(func() error { return block.Sync(other) })
		time.Sleep(10 * time.Millisecond)
		b.luns[lun].SetBroken(false)
		require.NoError(b, block.Sync(d))
		<-failed
		b.expectCached(d, 2)
	})
}

func TestReadThatOutlastsAReplayGetsTheKeptData(t *testing.T) {
	onEachDisk(t, func(b *bed, lun string, d *clusterpool.Disk) {
		b.putCached(d, 2)
		b.failFlush(lun, d)
		b.setRules(lun, lateAnswer(block.Read))
		data := make([]byte, cachedBlocks*blockSize)
		read := start(func() error { return block.ReadAt(d, data, 0) })
		time.Sleep(10 * time.Millisecond)
		require.NoError(b, block.Sync(d))
		require.NoError(b, <-read)
		require.Equal(b, len(data), bytes.Count(data, []byte{2}))
	})
}

// leaveActivityPage has the volume v lose its copy on a LUN, and lets two sweeps pass.
func (b *bed) leaveActivityPage(d block.Disk, lun string) {
	b.luns[lun].SetPower(false)
	b.putCached(d, 1)
	require.NoError(b, block.Sync(d))
	time.Sleep(95 * time.Second)
	require.Equal(b, 1, b.volume("v").Count(catalog.Stale))
}

// failNextFlush has a disk fail one flush, and nothing else.
func (b *bed) failNextFlush(lun string) {
	var seen atomic.Bool
	b.setRules(lun, func(c *pooltest.Command) (pooltest.Timing, bool) {
		if c.Op != block.Flush || seen.Swap(true) {
			return pooltest.Timing{}, false
		}
		time.AfterFunc(time.Millisecond, func() { b.luns[lun].SetBroken(true) })
		time.AfterFunc(3*time.Millisecond, func() { b.luns[lun].SetBroken(false) })
		return pooltest.Timing{Run: 2 * time.Millisecond, Answer: 2 * time.Millisecond}, true
	})
}

func TestFailedTakeoverKeepsThePageOfActivity(t *testing.T) {
	for _, fails := range []bool{false, true} {
		t.Run(fmt.Sprint("fails=", fails), func(t *testing.T) {
			inBed(t, pooltest.Standard, 2, []string{"b:d", "c:d"}, func(b *bed) {
				d := b.createWritten("a")
				b.leaveActivityPage(d, "c:d")
				b.putCached(d, 2)
				require.NoError(b, block.Sync(d))
				b.powerCut("a")
				b.move("b", false)
				if fails {
					b.failNextFlush("b:d")
					_, err := b.pool("b").OpenForVM("v", haVM("v"), clusterpool.Definition{})
					require.ErrorIs(b, err, block.ErrMedium)
				}
				b.expectCached(b.open("b", "v"), 2)
			})
		})
	}
}

// A single copy without checksums has no use for its bitmap, so nobody reads or replaces the page.
func TestVolumeThatGetsChecksumsLosesItsOldPageOfActivity(t *testing.T) {
	for _, degraded := range []bool{false, true} {
		t.Run(fmt.Sprint("degraded=", degraded), func(t *testing.T) {
			inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
				b.setChecksums(false)
				d := b.createWritten("a")
				if degraded {
					b.leaveActivityPage(d, y)
				}
				require.NoError(b, b.pool("a").SetCopies("v", 1))
				b.luns[y].SetPower(true)
				b.await("a single leg", 20*time.Second, func() bool { return len(b.volume("v").Legs) == 1 })
				next := b.arrive("b")
				b.handOver(d, next, "b")

				b.setChecksums(true)
				b.await("checksums", 5*time.Minute, func() bool { return b.volume("v").Checksums.Complete })
				time.Sleep(time.Hour)
				b.putCached(next, 2)
				require.NoError(b, block.Sync(next))
				b.powerCut("b")
				b.expectCached(b.failOver("c"), 2)
			})
		})
	}
}

// fillShare leaves the share no free space.
func (b *nasBed) fillShare() {
	used := b.nas.Used()
	b.nas.Set(func(o *memserver.Options) { o.Capacity = used })
}

// A device tries a held write again each second, for as long as the share is full.
func TestHeldWriteOnAFullShareLeavesOtherNodesTheirRoutes(t *testing.T) {
	withNAS(t, memserver.Options{}, func(b *nasBed) {
		b.makePool(1, x)
		d, other := b.createWritten("a"), b.create("b", "w")
		b.put(other, 0, 1)
		time.Sleep(2 * time.Minute)
		b.fillShare()
		before := b.lun(x).Last["b"]
		for range 60 {
			require.ErrorIs(b, block.WriteAt(d, filled(2), 4*megabyte), block.ErrNoSpace)
			b.put(other, 0, 2)
			time.Sleep(time.Second)
		}
		require.Less(b, b.lun(x).Last["b"]-before, uint32(10), "the new routes of node b in a minute")
	})
}
