package clusterpool_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/fenceprobe"
	"ringo/storage/clusterpool/pooltest"
)

// fill writes to new extents until that fails.
func fill(d block.Disk) (end uint64, err error) {
	for ; ; end += 64 << 10 {
		if err := write(d, end, 7); err != nil {
			return end, err
		}
	}
}

func TestFullPool(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, other *clusterpool.Disk) {
		require.NoError(b, b.pool("b").Create("big", 1<<30))
		d := b.open("b", "big")
		end, err := fill(d)
		require.ErrorIs(b, err, block.ErrNoSpace)
		require.ErrorContains(b, err, "volume p/big: the pool is full")
		require.EqualValues(b, 1, b.volume("v").Length, "the other volume has returned its reserve")
		require.ErrorContains(b, b.pool("c").Create("more", volumeSize), "the pool is full")
		b.put(d, 0, 8)
		b.expect(d, end-64<<10, 7)
		b.expect(other, 0, 1)

		b.luns[x].Grow(2 * lunSize)
		time.Sleep(10 * time.Second)
		b.put(d, end, 9)
		require.NoError(b, d.Close())
		require.NoError(b, other.Close())
		b.check("c")
	})
}

// The report waits for the resize, that for the write, and that for the catalog.
func TestResizeWhileWriteWaitsForSlabs(t *testing.T) {
	inBed(t, pooltest.Tgt, 1, []string{x}, func(b *bed) {
		require.NoError(b, b.pool("a").Create("v", 1<<30))
		d := b.open("a", "v")
		end, _ := fill(d)
		for i := range uint64(30) { // one of them meets the report of each minute
			waiting := startWrite(d, end, 1)
			require.NoError(b, b.pool("b").ResizeKeeping("v", (i+2)<<30))
			select {
			case err := <-waiting:
				require.ErrorIs(b, err, block.ErrNoSpace)
			case <-time.After(time.Minute):
				b.Fatal("the write hangs")
			}
		}
	})
}

func TestArraysCloneOfLUN(t *testing.T) {
	inBed(t, pooltest.Tgt, 1, []string{x}, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.Close()
		original, clone := b.luns[x], b.luns[x].Clone("another")
		clone.OnLanding(func(*pooltest.Command) { b.Error("a write lands on the clone") })

		b.luns["x/2"], b.luns[x] = clone, clone
		b.nodes["a"] = b.Start("a", "")
		err := b.nodes["a"].AddLUN(b.Context(), "p", clusterpool.NewLUN{Name: "x/2"})
		require.ErrorContains(b, err, "x/2: it is not empty: it is a clone of x/1, which is in pool p")
		_, err = b.pool("a").OpenForVM("v", haVM("v"), clusterpool.Definition{})
		require.ErrorContains(b, err, "it is a clone or a snapshot that the array has made")
		require.Empty(b, clone.Fences().Keys)

		b.Close()
		b.luns[x] = original
		b.nodes["a"] = b.Start("a", "")
		b.expect(b.open("a", "v"), 0, 1)
	})
}

func TestLUNOfAnotherCluster(t *testing.T) {
	onTgt(t, []string{x}, func(b *bed, d *clusterpool.Disk) {
		n := newBed(b.T, pooltest.Config{ID: 0xc4, Open: b.luns.Open}, "n").nodes["n"]
		require.NoError(b, n.CreatePool(b.Context(), "q", 1))
		fences := b.luns[x].Fences()
		err := n.AddLUN(b.Context(), "q", clusterpool.NewLUN{Name: x})
		require.ErrorContains(b, err, `x/1: it is not empty: it belongs to pool "p" of another cluster`)
		err = n.AddLUN(b.Context(), "q", clusterpool.NewLUN{Name: x, Erase: true})
		require.ErrorIs(b, err, catalog.ErrInUse)
		require.ErrorContains(b, err, "another cluster or VM has keys on it")
		require.Empty(b, n.State().LUNs)
		require.Equal(b, fences, b.luns[x].Fences())
		b.expect(d, 0, 1)
		require.NoError(b, d.Close())
		b.check("b")
	})
}

func TestTargetThatIgnoresReservations(t *testing.T) {
	inBed(t, pooltest.Careless, 1, nil, func(b *bed) {
		b.luns[x] = pooltest.NewLUN(pooltest.Careless, x, lunSize)
		err := b.nodes["a"].AddLUN(b.Context(), "p", clusterpool.NewLUN{Name: x})
		require.ErrorIs(b, err, fenceprobe.ErrNotEnforced)
		require.ErrorContains(b, err, "x/1: not possible: it fails the fencing probe")
		require.Empty(b, b.state().LUNs)
		head := make([]byte, 1<<20)
		require.NoError(b, block.ReadAt(b.luns[x].Inspect(), head, 0))
		require.Equal(b, make([]byte, len(head)), head)
	})
}
