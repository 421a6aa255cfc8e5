package clusterpool_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/pool"
)

func (b *bed) snapshotOf(node, volume, name string) error {
	c, err := b.pool(node).Capture(pool.Pair{Volume: volume, Snapshot: volume + "@" + name})
	if err != nil {
		return err
	}
	return c.Commit()
}

func TestAGuestThatFillsItsDiskCausesFewAndShortReports(t *testing.T) {
	inBed(t, pooltest.Standard, 1, []string{"x/1"}, func(b *bed) {
		const extent, minutes = 64 << 10, 12
		require.NoError(b, b.pool("a").Create("v", 4*volumeSize))
		d := b.open("a", "v")
		for at := uint64(0); at < 2*volumeSize; at += extent {
			b.put(d, at, 1)
		}
		require.NoError(b, b.snapshotOf("a", "v", "s"))
		var reports, lists atomic.Int32
		b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
			if u := c.Update; u != nil && u.Content != nil {
				reports.Add(1)
				lists.Add(int32(len(u.Content.Snapshots)))
			}
			return prompt(c)
		})
		for i := range uint64(minutes) {
			b.put(d, 2*volumeSize+i*extent, 1)
			time.Sleep(time.Minute)
		}
		require.EqualValues(b, 1, reports.Load())
		require.Zero(b, lists.Load())

		time.Sleep(time.Hour)
		require.EqualValues(b, 2*volumeSize+minutes*extent, b.volume("v").Used)
		require.Len(b, b.volume("v").Snapshots, 1)
	})
}

func TestAVolumeHoldsMaxEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		luns := pooltest.Storage{"x/1": pooltest.NewLUN(pooltest.Standard, "x/1", 3*lunSize)} // the journal grows with the private pool
		b := newBed(t, pooltest.Config{Open: luns.Open}, "a")
		b.luns = luns
		b.setRules("x/1")
		b.makePool(1, "x/1")
		b.create("a", "v")
		b.embed("a", "v", "web@0+vm", 1)
		for i := 1; i < clusterpool.MaxEntries; i++ {
			require.NoError(b, b.snapshotOf("a", "v", fmt.Sprint(i)))
		}
		require.False(b, b.pool("a").CanEmbed("v", "web@1+vm", smallSize))
		require.ErrorIs(b, b.snapshotOf("a", "v", "more"), pool.ErrVolumeLimit)
		require.NoError(b, b.pool("a").Delete("web@0+vm"))
		require.NoError(b, b.snapshotOf("a", "v", "more"))
	})
}
