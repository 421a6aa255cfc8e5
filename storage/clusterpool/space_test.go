package clusterpool_test

import (
	"bytes"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/pool"
	"ringo/testkit/tier"
)

// An array restarts between a first write and its flush.
func TestFirstWriteWhenArrayLosesItsCache(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		b.useFreeSlabs(40 * megabyte)
		d := b.create("a", "v")
		b.put(d, 0, 1)
		require.NoError(b, block.WriteAt(d, bytes.Repeat([]byte{2}, 2*megabyte), megabyte))
		b.luns["x/1"].SetPower(false)
		time.Sleep(5 * time.Second)
		b.luns["x/1"].SetPower(true)
		if block.Sync(d) != nil {
			return // the guest knows
		}
		counts, _ := census(d)
		require.Equal(b, [2]int{2 * megabyte / blockSize, 0}, [2]int{counts[2], counts['S']},
			"blocks of the flushed write, and blocks of the deleted volume")
	})
}

func TestFullPoolFreesSpace(t *testing.T) {
	inBed(t, pooltest.Standard, 2, bothArrays, func(b *bed) {
		p := b.pool("a")
		require.NoError(b, p.Create("v", 64*megabyte))
		d := b.open("a", "v")
		b.fillRange(d, 0, 16*megabyte, 1)
		snap := func(name string) error {
			c, err := p.Capture(pool.Pair{Volume: "v", Snapshot: "v@" + name})
			if err != nil {
				return err
			}
			return c.Commit()
		}
		require.NoError(b, snap("s"))
		var err error
		for at := uint64(0); err == nil; at += 64 << 10 {
			err = block.WriteAt(d, bytes.Repeat([]byte{2}, 64<<10), at)
		}
		require.ErrorIs(b, err, block.ErrNoSpace)
		_ = snap("t") // it may find no room
		require.NoError(b, block.Do(d, &block.Request{Op: block.Discard, Offset: 20 * megabyte, Length: 64 << 10}))
		require.NoError(b, block.Sync(d))
		to := b.arrive("b")
		b.handOver(d, to, "b")
		b.expect(to, 0, 2)
		_ = d.Close()
		require.NoError(b, to.Close())
		time.Sleep(time.Second)
		require.NoError(b, p.Revert(pool.Pair{Volume: "v", Snapshot: "v@s"}))
		_ = p.Delete("v@t")
		require.NoError(b, p.Delete("v@s"))
		d = b.open("a", "v")
		counts, _ := census(d)
		require.Equal(b, 16*megabyte/blockSize, counts[1])
		b.fillRange(d, 16*megabyte, 32*megabyte, 3)
		require.NoError(b, d.Close())
		time.Sleep(time.Second)
		b.check("a")
	})
}

// A small discard while a copy is stale.
func TestDiscardWhileStale(t *testing.T) {
	inBed(t, pooltest.Standard, 2, bothArrays, func(b *bed) {
		d := b.create("a", "v")
		b.fillRange(d, 0, volumeSize, 1)
		time.Sleep(2 * time.Minute)
		b.luns["y/1"].SetPower(false)
		b.put(d, 0, 2)
		require.NoError(b, block.Do(d, &block.Request{Op: block.Discard, Offset: 4 * megabyte, Length: blockSize}))
		require.NoError(b, block.Do(d, &block.Request{Op: block.WriteZeroes, Unmap: true, Offset: 6 * megabyte, Length: 3 * blockSize}))
		require.NoError(b, block.Sync(d))
		b.luns["y/1"].SetPower(true)
		b.awaitCopies(2)
		require.NoError(b, d.Close())
		time.Sleep(time.Second)
		b.check("a")
	})
}

// The simulations' LUNs have less than one zone of slabs.
func TestVolumeAcrossZones(t *testing.T) {
	tier.Long(t)
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		luns := pooltest.Storage{"x/1": pooltest.NewLUN(pooltest.Standard, "x", 300*megabyte), "y/1": pooltest.NewLUN(pooltest.Standard, "y", 300*megabyte)}
		b := newBed(t, pooltest.Config{Open: luns.Open}, "a", "b", "c")
		b.luns = luns
		b.setRules("x/1")
		b.setRules("y/1")
		b.makePool(2, "x/1", "y/1")
		require.NoError(b, b.pool("a").Create("v", 600*megabyte))
		d := b.open("a", "v")
		for n := range uint64(600 * 16) {
			switch n {
			case 200 * 16:
				luns["x/1"].Grow(700 * megabyte)
				luns["y/1"].Grow(700 * megabyte)
				time.Sleep(10 * time.Second)
			case 480 * 16:
				luns["y/1"].SetPower(false)
			}
			b.put(d, n*64<<10, byte(1+n%250))
		}
		luns["y/1"].SetPower(true)
		b.awaitCopies(2)
		b.Close()
		next := b.adopt("x/1", "y/1")
		luns["x/1"].SetPower(false)
		d = next.open("n", "v")
		for n := range uint64(600 * 16) {
			next.expect(d, n*64<<10, byte(1+n%250))
		}
	})
}

// A snapshot or a resize waits for all of them.
func TestQueuedWritesToAFullPoolFailTogether(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", 2*lunSize))
		d := b.open("a", "v")
		for at := uint64(0); write(d, at, 1) == nil; at += 16 * blockSize {
		}
		time.Sleep(time.Minute)
		began := time.Now()
		var results []<-chan error
		for i := range uint64(16) {
			results = append(results, start(func() error { return write(d, 2*lunSize-(i+1)*blockSize, 2) }))
		}
		for _, result := range results {
			require.ErrorIs(b, <-result, block.ErrNoSpace)
		}
		require.Less(b, time.Since(began), 5*time.Second)
	})
}

func TestWritesToAFullPoolDoNotAskTheClusterAgainAndAgain(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{x}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", 2*lunSize))
		d := b.open("a", "v")
		for at := uint64(0); write(d, at, 1) == nil; at += 16 * blockSize {
		}
		time.Sleep(5 * time.Minute)
		var proposals atomic.Int32
		b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
			proposals.Add(1)
			return prompt(c)
		})
		for range 20 {
			require.ErrorIs(b, write(d, 2*lunSize-blockSize, 2), block.ErrNoSpace)
		}
		require.LessOrEqual(b, proposals.Load(), int32(3))
	})
}
