package clusterpool_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

var mirrored = []string{x, y}

func TestOwnerDiesWithWriteOnOneLeg(t *testing.T) {
	onTgt(t, mirrored, func(b *bed, d *clusterpool.Disk) {
		b.setRules(y, firstWrite(fillHead(2), pooltest.Timing{Send: never}))
		startWrite(d, 0, 2)
		b.powerCut("a")
		d = b.failOver("b")
		first := b.get(d, 0)
		b.luns[x].SetPower(false)
		b.expect(d, 0, first)
	})
}

func TestLegLosesItsCache(t *testing.T) {
	onTgt(t, mirrored, func(b *bed, d *clusterpool.Disk) {
		const blocks = 16
		for i := range uint64(blocks) {
			require.NoError(b, block.WriteAt(d, filled(2), i*blockSize))
		}
		b.luns[y].SetPower(false)
		b.luns[y].SetPower(true)
		require.NoError(b, block.Sync(d))
		time.Sleep(10 * time.Second)
		b.luns[x].SetPower(false)
		for i := range uint64(blocks) {
			b.expect(d, i*blockSize, 2)
		}
	})
}

func TestResyncOvertakesGuestsWrite(t *testing.T) {
	onTgt(t, mirrored, func(b *bed, d *clusterpool.Disk) {
		b.luns[y].SetPower(false)
		b.put(d, 0, 2)
		copying, slow := make(chan struct{}), firstWrite(fillHead(2), pooltest.Timing{Send: time.Second})
		b.setRules(y, func(c *pooltest.Command) (t pooltest.Timing, ok bool) {
			if t, ok = slow(c); ok {
				close(copying)
			}
			return t, ok
		})
		b.luns[y].SetPower(true)
		<-copying
		b.put(d, 0, 3)
		b.awaitCopies(2)
		b.luns[x].SetPower(false)
		b.expect(d, 0, 3)
	})
}

func TestTwoSitesEachDropTheOthersLeg(t *testing.T) {
	onTgt(t, mirrored, func(b *bed, d *clusterpool.Disk) {
		dropping := make(chan struct{}, 100)
		b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
			if c.Drop == nil || c.From != "a" {
				return prompt(c)
			}
			dropping <- struct{}{}
			return pooltest.Fate{Delay: 500 * time.Microsecond}
		})
		b.Network.SetCut("a", "b", true)
		b.Network.SetCut("a", "c", true)
		b.luns[y].SetCut("a", true)
		b.luns[x].SetCut("b", true)
		b.luns[x].SetCut("c", true)
		late := startWrite(d, 0, 2)
		<-dropping
		next := b.failOver("b")
		require.Error(b, <-late)
		b.stays(next, nothing)
		require.Equal(b, 1, b.volume("v").Count(catalog.Current))
	})
}

func TestLastCurrentLegDiesAndStaleOneReturns(t *testing.T) {
	onTgt(t, mirrored, func(b *bed, d *clusterpool.Disk) {
		b.luns[y].SetPower(false)
		b.put(d, 0, 2)
		b.luns[x].SetPower(false)
		b.powerCut("a")
		b.luns[y].SetPower(true)
		time.Sleep(10 * time.Second)
		b.move("b", false)
		_, err := b.pool("b").OpenForVM("v", haVM("v"), clusterpool.Definition{})
		require.ErrorIs(b, err, clusterpool.ErrUnavailable)
		require.ErrorContains(b, err, "its current copy is on SAN x")

		require.NoError(b, b.pool("b").Salvage("v", "old", nil))
		b.expect(b.open("b", "old"), 0, 1)
		b.luns[x].SetPower(true)
		time.Sleep(10 * time.Second)
		b.expect(b.open("b", "v"), 0, 2)
	})
}

func TestLostDiskIsReplaced(t *testing.T) {
	inBed(t, pooltest.Disk, 2, []string{"a:d", "b:d", "c:d"}, func(b *bed) {
		d := b.create("a", "v")
		b.put(d, 0, 1)
		b.powerCut(b.volume("v").Legs[1].Domain[len("node "):])
		b.put(d, 0, 2)
		time.Sleep(9 * time.Minute)
		require.Len(b, b.volume("v").Legs, 2)
		b.awaitCopies(2)
		b.luns["a:d"].SetPower(false)
		b.expect(d, 0, 2)
	})
}

func TestResyncAfterReturnOfSlabsWasLost(t *testing.T) {
	inBed(t, pooltest.Tgt, 2, mirrored, func(b *bed) {
		d := b.create("a", "v")
		b.luns[y].SetPower(false)
		returned := false // the resync begins only afterwards
		b.Cluster.Log.SetFate(func(c *catalog.Change) pooltest.Fate {
			u := c.Update
			if u == nil || c.From != "a" {
				return prompt(c)
			}
			returned = returned || u.Shorten != 0
			return pooltest.Fate{Lost: u.Shorten != 0 || u.Resync != nil && !returned}
		})
		time.Sleep(10 * time.Second)
		b.put(d, 0, 1)
		time.Sleep(2 * time.Minute)
		require.Greater(b, b.volume("v").Labelled, uint32(1))
		require.NoError(b, b.pool("b").CreateWith("big", 1<<30, 1))
		_, _ = fill(b.open("b", "big"))
		b.luns[y].SetPower(true)
		b.awaitCopies(2)
		r, err := b.nodes["c"].Check(b.Context(), "p", false)
		require.NoError(b, err)
		require.Empty(b, r.Problems)
	})
}

// TestMirrorOn4Kn takes a volume on a LUN and a node's disk through a resync, a failover and a check.
func TestMirrorOn4Kn(t *testing.T) {
	inBedWithSectors(t, 4096, pooltest.Tgt, 2, []string{x, "c:sda"}, func(b *bed) {
		d := b.create("a", "v")
		require.EqualValues(b, 4096, d.Info().Sector)
		b.put(d, 0, 1)
		b.luns[x].SetPower(false)
		b.put(d, blockSize, 2)
		b.awaitCopies(1)
		b.luns[x].SetPower(true)
		b.awaitCopies(2)
		b.powerCut("a")
		d = b.failOver("b")
		b.expect(d, 0, 1)
		b.expect(d, blockSize, 2)
		b.awaitCopies(2)
		require.NoError(b, d.Close())
		time.Sleep(10 * time.Second)
		b.check("b")
	})
}
