package clusterpool_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/pool"
)

// fillBackwards writes all of a volume from its end on, so that its start lies in its last slabs. Each MiB gets another
// byte, from first on.
func (b *bed) fillBackwards(d block.Disk, first byte) {
	for n := volumeSize/megabyte - 1; n >= 0; n-- {
		require.NoError(b, block.WriteAt(d, bytes.Repeat([]byte{first + byte(n)}, megabyte), uint64(n)*megabyte))
	}
	require.NoError(b, block.Sync(d))
}

func (b *bed) expectMiBs(d block.Disk, first byte, size uint64) {
	b.Helper()
	for at := uint64(0); at < size; at += 16 * blockSize {
		b.expect(d, at, first+byte(at/megabyte))
	}
}

// discardEnd discards all of a volume but its first 2 MiB.
func (b *bed) discardEnd(d block.Disk) {
	require.NoError(b, block.Do(d, &block.Request{Op: block.Discard, Offset: 2 * megabyte, Length: volumeSize - 2*megabyte}))
	require.NoError(b, block.Sync(d))
}

func TestRunningVolumeReturnsDiscardedSpace(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		d := b.create("a", "v")
		b.fillBackwards(d, 1)
		b.discardEnd(d)
		b.await("the return of the slabs", 3*time.Minute, func() bool { return b.volume("v").Length == 3 })
		b.expectMiBs(d, 1, 2*megabyte)

		b.fillBackwards(d, 11)
		b.powerCut("a")
		b.expectMiBs(b.failOver("b"), 11, volumeSize)
	})
}

// Its map still names the old places.
func TestCompactionWaitsForAStaleLeg(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		d := b.create("a", "v")
		b.fillBackwards(d, 1)
		b.luns[y].SetPower(false)
		b.discardEnd(d)
		time.Sleep(5 * time.Minute)
		require.Greater(b, b.volume("v").Length, uint32(8))
		b.luns[y].SetPower(true)
		b.await("the return of the slabs", 5*time.Minute, func() bool { return b.volume("v").Length == 3 })
	})
}

func TestDeletedSnapshotOfAnUnusedVolumeReturnsItsSpace(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		b.fillBackwards(d, 1)
		c, err := b.pool("a").Capture(pool.Pair{Volume: "v", Snapshot: "v@1"})
		require.NoError(b, err)
		require.NoError(b, c.Commit())
		b.fillBackwards(d, 11)
		require.NoError(b, d.Close())

		require.NoError(b, b.pool("a").Delete("v@1"))
		require.EqualValues(b, 9, b.volume("v").Length)
		b.check("a")
		b.expectMiBs(b.open("a", "v"), 11, volumeSize)
	})
}

func TestVolumeShrinks(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		d := b.create("a", "v")
		b.fillBackwards(d, 1)
		time.Sleep(time.Second)
		require.ErrorContains(b, b.pool("b").ResizeKeeping("v", 4*megabyte), "VM v on node a")
		require.ErrorIs(b, b.pool("a").ResizeKeeping("v", 0), catalog.ErrInvalid)

		require.NoError(b, b.pool("a").ResizeKeeping("v", 4*megabyte))
		time.Sleep(time.Minute)
		require.EqualValues(b, 4*megabyte, d.Info().Size)
		require.NoError(b, d.Close())

		require.NoError(b, b.pool("a").ResizeKeeping("v", 2*megabyte))
		require.EqualValues(b, 2*megabyte, b.volume("v").Size)
		require.EqualValues(b, 3, b.volume("v").Length)

		require.NoError(b, b.pool("a").ResizeKeeping("v", volumeSize))
		d = b.open("b", "v")
		b.expectMiBs(d, 1, 2*megabyte)
		b.expect(d, 2*megabyte, 0)
	})
}

func TestShrinkCancelsAPendingGrowth(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		const smaller = megabyte
		require.NoError(b, b.pool("a").Create("v", volumeSize))
		d := b.open("a", "v")
		b.put(d, 0, 1)
		for range 20 { // the growth is applied in the background, at any moment of the shrink
			require.NoError(b, b.pool("a").ResizeKeeping("v", 2*volumeSize))
			require.NoError(b, b.pool("a").ResizeKeeping("v", smaller))
			time.Sleep(2 * time.Minute)
			require.EqualValues(b, smaller, b.volume("v").Size)
			require.EqualValues(b, smaller, d.Info().Size)
		}
		b.expect(d, 0, 1)
	})
}

// The extents that a shrink has freed are not free for moves while they are being discarded.
func TestShrinkWaitsForItsDiscards(t *testing.T) {
	inBed(t, pooltest.Standard, 2, []string{x, y}, func(b *bed) {
		d := b.create("a", "v")
		b.fillBackwards(d, 1)
		require.NoError(b, d.Close())
		b.setRules(y, func(c *pooltest.Command) (pooltest.Timing, bool) {
			return pooltest.Timing{Run: 100 * time.Millisecond}, c.Op == block.Discard
		})
		require.NoError(b, b.pool("a").ResizeKeeping("v", 2*megabyte))
		require.EqualValues(b, 3, b.volume("v").Length)
	})
}

// An array may take seconds for a long discard, and the volume's release waits for the one in flight.
func TestSlowDiscardsDoNotOutlastTheRelease(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		b.fillRange(d, 0, volumeSize, 1)
		b.setRules(x, func(c *pooltest.Command) (pooltest.Timing, bool) {
			return pooltest.Timing{Run: time.Duration(c.Length) * 15 * time.Second / megabyte}, c.Op == block.Discard
		})
		require.NoError(b, block.Do(d, &block.Request{Op: block.Discard, Length: volumeSize}))
		require.NoError(b, block.Sync(d))
		time.Sleep(time.Second)
		require.NoError(b, d.Close())
		require.True(b, b.volume("v").Handed)
	})
}
