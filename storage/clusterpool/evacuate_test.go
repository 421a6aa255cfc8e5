package clusterpool_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
)

func (b *bed) evacuation(lun string) clusterpool.Evacuation {
	return b.nodes["c"].Evacuation(b.state(), b.lun(lun))
}

func (b *bed) awaitHalfMoved(lun string) {
	b.Helper()
	b.await("progress", time.Minute, func() bool {
		e := b.evacuation(lun)
		return e.Left > 0 && e.Left < e.Total*3/4
	})
}

func TestEvacuation(t *testing.T) {
	for name, c := range map[string]struct {
		copies        int
		first, spares []string
		what, want    string
	}{
		"one copy within its array":      {1, []string{"x/1"}, []string{"x/2", "y/1"}, "x/1", "x/2"},
		"one copy to another array":      {1, []string{"x/1"}, []string{"x/2", "y/1"}, "x", "y/1"},
		"a mirror within its node":       {2, []string{"a:d", "b:d"}, []string{"b:e", "c:d"}, "b:d", "a:d, b:e"},
		"a mirror to another node":       {2, []string{"a:d", "b:d"}, []string{"a:e", "c:d"}, "b", "a:d, c:d"},
		"three copies within their node": {3, []string{"a:d", "b:d", "c:d"}, []string{"a:e"}, "a:d", "a:e, b:d, c:d"},
	} {
		t.Run(name, func(t *testing.T) {
			inLifeBed(t, c.copies, c.first, c.spares, func(b *bed) {
				d := b.createFilled("a", "v")
				require.NoError(b, b.createFilled("b", "idle").Close())
				b.addSpare(c.spares...)
				b.keepCopies()
				require.NoError(b, b.nodes["c"].Evacuate(b.Context(), "p", c.what))
				for i := range uint64(40) { // it grows meanwhile
					require.NoError(b, block.Do(d, &block.Request{Op: block.Write, FUA: true, Offset: 4<<20 + i<<16, Length: 1 << 16, Pieces: slices.Repeat([][]byte{filled(9)}, 16)}))
					time.Sleep(time.Second)
				}
				b.awaitPlaces("v", c.want)
				b.awaitPlaces("idle", c.want)
				for _, name := range c.first {
					if strings.HasPrefix(name, c.what) {
						require.Zero(b, b.evacuation(name).Left)
						require.NoError(b, b.nodes["a"].RemoveLUN(b.Context(), "p", name))
					}
					b.luns[name].SetPower(false)
				}
				b.Cluster.Log.Observe(func(*catalog.State, *catalog.Change) {})
				b.expectFilled(d)
				for i := range uint64(40) {
					b.expect(d, 4<<20+i<<16, 9)
				}
				b.expectFilled(b.open("c", "idle"))
			})
		})
	}
}

func TestEvacuationChecksRoomFirst(t *testing.T) {
	inLifeBed(t, 2, []string{"a:d", "b:d"}, []string{"b:e"}, func(b *bed) {
		for _, name := range []string{"v", "w"} {
			require.NoError(b, b.createFilled("a", name).Close())
		}
		require.ErrorContains(b, b.nodes["a"].Evacuate(b.Context(), "p", "b:d"), "needs 2 places for its copies, and only node a would be left")
		require.ErrorIs(b, b.nodes["a"].Evacuate(b.Context(), "p", "b:x"), catalog.ErrNotFound)
		b.luns["b:e"].Grow(uint64(b.volume("v").Length+8) << 20)
		b.addSpare("b:e")
		require.ErrorContains(b, b.nodes["a"].Evacuate(b.Context(), "p", "b:d"), "no room for copies of")
		require.Equal(b, catalog.Active, b.lun("b:d").State)
		b.luns["b:e"].Grow(lunSize)
		time.Sleep(10 * time.Second)
		require.NoError(b, b.nodes["a"].Evacuate(b.Context(), "p", "b:d"))
		b.awaitHalfMoved("b:d")
		require.Empty(b, b.evacuation("b:d").Obstacle)
		b.luns["b:e"].SetPower(false)
		b.await("an obstacle", time.Minute, func() bool { return b.evacuation("b:d").Obstacle != "" })
		require.Equal(b, 2, b.nodes["a"].AvailableCopies(b.volume("w")))
	})
}

func TestCancelledEvacuationStopsItsResync(t *testing.T) {
	inLifeBed(t, 1, []string{"x/1"}, []string{"x/2"}, func(b *bed) {
		d := b.createFilled("a", "v")
		b.addSpare("x/2")
		require.NoError(b, b.nodes["a"].Evacuate(b.Context(), "p", "x/1"))
		b.awaitHalfMoved("x/1")
		require.NoError(b, b.nodes["b"].Activate(b.Context(), "p", "x/1"))
		b.await("an empty LUN", 5*time.Second, func() bool { return b.lun("x/2").FreeSlabs() == b.lun("x/2").Slabs })
		require.Equal(b, "x/1", b.placesOf("v"))
		require.NotContains(b, strings.Join(b.logged(), "\n"), "degraded")
		b.expectFilled(d)
	})
}

func TestEvacuationSurvivesMigrationAndPowerCut(t *testing.T) {
	inLifeBed(t, 1, []string{"x/1"}, []string{"x/2"}, func(b *bed) {
		d := b.createFilled("a", "v")
		b.addSpare("x/2")
		require.NoError(b, b.nodes["a"].Evacuate(b.Context(), "p", "x/1"))
		b.awaitHalfMoved("x/1")
		to := b.arrive("b")
		b.handOver(d, to, "b")
		b.put(to, 0, 7)
		b.powerCut("b")
		d = b.failOver("c")
		b.awaitPlaces("v", "x/2")
		b.luns["x/1"].SetPower(false)
		b.expect(d, 0, 7)
		b.expectFilled(d)
	})
}

func TestEvacuationUnderReaders(t *testing.T) {
	inLifeBed(t, 1, []string{"x/1"}, []string{"y/1"}, func(b *bed) {
		require.NoError(b, b.createFilled("a", "v").Close())
		reader, err := b.pool("b").OpenReadOnly("v")
		require.NoError(b, err)
		defer reader.Close()
		b.addSpare("y/1")
		require.NoError(b, b.nodes["a"].Replace(b.Context(), b.lun("x/1"), b.lun("y/1").ID))
		b.await("one LUN", 2*time.Minute, func() bool {
			b.expectFilled(reader)
			return len(b.state().LUNs) == 1
		})
		b.expectFilled(reader)
	})
}

// The reserve of a volume lies on a second LUN, and goes back when the pool is short of space.
func TestLUNIsRemovedAfterAVolumeHasLeftIt(t *testing.T) {
	inLifeBed(t, 1, []string{"x/1"}, []string{"x/2"}, func(b *bed) {
		const size = 2 * lunSize
		// Only without checksums do flushes reach the LUNs.
		require.NoError(b, b.nodes["a"].SetIntegrity(b.Context(), catalog.SetIntegrity{Pool: "p", NoChecksums: new(true)}))
		require.NoError(b, b.pool("a").Create("v", size))
		require.NoError(b, b.pool("a").Create("w", size))
		d := b.open("a", "v")
		b.addSpare("x/2")
		fill := func(d block.Disk, until func() bool) {
			for at := uint64(0); !until(); at += 1 << 20 {
				require.NoError(b, block.WriteAt(d, slices.Repeat(filled(1), 256), at))
				time.Sleep(2 * time.Second)
			}
		}
		spans := func() bool { return len(b.volume("v").Legs[0].LUNs()) == 2 }
		fill(d, spans)
		w := b.open("a", "w")
		fill(w, func() bool { return !spans() })
		require.NoError(b, w.Close())
		require.NoError(b, b.pool("a").Delete("w"))
		require.NoError(b, b.nodes["a"].RemoveLUN(b.Context(), "p", "x/2"))
		time.Sleep(time.Minute)
		require.NoError(b, block.WriteAt(d, filled(2), 0))
		require.NoError(b, block.Sync(d))
	})
}

// Members of release 0.3 would apply such changes differently.
func TestNoEvacuationBeforeTheUpgradeIsFinal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(2 * never) })
		luns := pooltest.Storage{}
		for _, name := range []string{"a:d", "b:d", "b:e", "c:d"} {
			luns[name] = pooltest.NewLUN(pooltest.Disk, "", lunSize)
		}
		b := newBed(t, pooltest.Config{Open: luns.Open, Level: func() release.Level { return release.Level03 }}, "a", "b", "c")
		b.luns = luns
		b.Cluster.Log.Observe(func(_ *catalog.State, c *catalog.Change) {
			if c != nil && (c.Mark != nil || c.Update != nil && (c.Update.PlaceLeg != nil || c.Update.KeepCopies)) {
				t.Errorf("a change of level 0.4: %+v", c)
			}
		})
		b.makePool(2, "a:d", "b:d")
		b.createFilled("a", "v")
		b.addSpare("b:e", "c:d")
		require.ErrorIs(b, b.nodes["a"].Evacuate(b.Context(), "p", "b:d"), release.ErrNotFinal)
		require.ErrorIs(b, b.nodes["a"].Fail(b.Context(), "p", "b:d"), release.ErrNotFinal)
		luns["b:d"].SetPower(false)
		time.Sleep(10 * time.Minute)
		b.awaitPlaces("v", "a:d, c:d")
	})
}
