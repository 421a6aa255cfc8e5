package clusterpool_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool/pooltest"
)

func TestFailByHand(t *testing.T) {
	inLifeBed(t, 2, []string{"a:d", "b:d"}, nil, func(b *bed) {
		d := b.createFilled("a", "v")
		require.NoError(b, b.createFilled("b", "idle").Close())
		require.ErrorContains(b, b.nodes["c"].Fail(b.Context(), "p", "a:d", "b:d"), "only current copy")
		require.NoError(b, b.nodes["c"].Fail(b.Context(), "p", "a:d"))
		require.ErrorContains(b, b.nodes["c"].Fail(b.Context(), "p", "b:d"), "only current copy")
		b.awaitPlaces("v", "a:d stale, b:d")
		b.awaitPlaces("idle", "a:d stale, b:d")
		time.Sleep(10 * time.Second)
		requests := b.countRequests("a:d", 0)
		b.put(d, 0, 7)
		b.expectFilled(d)
		require.NoError(b, b.pool("a").Create("new", volumeSize))
		time.Sleep(time.Minute)
		require.Zero(b, requests.Load(), "requests to the failed disk")

		require.NoError(b, b.nodes["c"].Activate(b.Context(), "p", "a:d"))
		for _, name := range []string{"v", "idle", "new"} {
			b.awaitPlaces(name, "a:d, b:d")
		}
		b.luns["b:d"].SetPower(false)
		b.expect(d, 0, 7)
	})
}

// An idle volume keeps its current leg on a dead disk, so the catalog alone cannot refuse this.
func TestFailNeedsAnotherCopyThatAnswers(t *testing.T) {
	inLifeBed(t, 2, []string{"a:d", "b:d"}, nil, func(b *bed) {
		require.NoError(b, b.createFilled("a", "v").Close())
		b.luns["b:d"].SetPower(false)
		require.ErrorContains(b, b.nodes["a"].Fail(b.Context(), "p", "a:d"), "no other copy of that can be read now")
	})
}

func TestSecondDiskOfANodeIsASpare(t *testing.T) {
	for _, atOnce := range []bool{false, true} {
		inLifeBed(t, 2, []string{"a:d", "b:d"}, []string{"b:e"}, func(b *bed) {
			d := b.createFilled("a", "v")
			require.NoError(b, b.createFilled("b", "idle").Close())
			b.addSpare("b:e")
			_, err := b.nodes["a"].Rebuild(b.Context(), "p")
			require.ErrorContains(b, err, "all disks and LUNs of pool p answer")
			b.luns["b:d"].SetPower(false)
			b.put(d, 0, 7)
			time.Sleep(3 * time.Minute)
			require.Equal(b, "a:d, b:d stale", b.placesOf("v"), "the disk may come back")
			if atOnce {
				_, err = b.nodes["a"].Rebuild(b.Context(), "p")
				require.NoError(b, err)
			} else {
				time.Sleep(7 * time.Minute)
			}
			b.awaitPlaces("v", "a:d, b:e")
			b.awaitPlaces("idle", "a:d, b:e")
			b.luns["b:d"].SetPower(true)
			b.await("an active and empty disk", time.Minute, func() bool {
				l := b.lun("b:d")
				return l.State == catalog.Active && l.FreeSlabs() == l.Slabs
			})
			b.luns["a:d"].SetPower(false)
			b.expect(d, 0, 7)
		})
	}
}

func TestReplacement(t *testing.T) {
	for _, old := range []string{"living", "dead", "failed"} {
		t.Run(old, func(t *testing.T) {
			inLifeBed(t, 2, []string{"a:d", "b:d"}, []string{"b:e", "b:f"}, func(b *bed) {
				d := b.createFilled("a", "v")
				b.luns["b:f"].Grow(2 * lunSize) // the emptiest, and not the successor
				b.addSpare("b:e")
				switch old {
				case "living":
					b.keepCopies()
				case "dead":
					b.luns["b:d"].SetPower(false)
				default:
					require.NoError(b, b.nodes["a"].Fail(b.Context(), "p", "b:d"))
					b.await("a rebuild", time.Minute, func() bool { return b.volume("v").Count(catalog.Empty) == 1 })
				}
				b.addSpare("b:f")
				require.ErrorIs(b, b.nodes["a"].Replace(b.Context(), b.lun("b:d"), b.lun("b:d").ID), catalog.ErrInvalid)
				require.NoError(b, b.nodes["a"].Replace(b.Context(), b.lun("b:d"), b.lun("b:e").ID))
				b.await("a removed disk", 2*time.Minute, func() bool { return len(b.state().LUNs) == 3 })
				require.Equal(b, "a:d, b:e", b.placesOf("v"))
				b.expectFilled(d)
				require.NoError(b, d.Close())
				time.Sleep(10 * time.Second)
				b.check("a")
			})
		})
	}
}

func TestReadsAvoidASlowDiskUntilItRecovers(t *testing.T) {
	inLifeBed(t, 2, []string{"a:d", "b:d"}, nil, func(b *bed) {
		d := b.createFilled("a", "v")
		read := func(length time.Duration) (slowest time.Duration, n int64) {
			for end := time.Now().Add(length); time.Now().Before(end); n++ {
				began := time.Now()
				b.expect(d, 0, 1)
				slowest = max(slowest, time.Since(began))
				time.Sleep(500 * time.Millisecond)
			}
			return slowest, n
		}
		slow := func() bool { return b.nodes["a"].Route(b.lun("a:d").ID).Latency.Slow }
		b.countRequests("a:d", 1500*time.Millisecond)
		read(30 * time.Second)
		slowest, _ := read(3 * time.Minute)
		require.Less(b, slowest, 10*time.Millisecond)
		require.True(b, slow())
		require.Equal(b, "a:d, b:d", b.placesOf("v"), "it keeps its copy")

		near := b.countRequests("a:d", time.Millisecond)
		read(time.Minute)
		require.False(b, slow())
		near.Store(0)
		_, n := read(10 * time.Second)
		require.GreaterOrEqual(b, near.Load(), n)
	})
}

// A failover retires the routes of the old owner, also the one to its own disk. If that node is alive, it commits
// a new route. A distant peer then needs longer to connect again than a lost disk is waited for.
func TestFailoverKeepsTheLegOfADistantLiveNode(t *testing.T) {
	const roundTrip = 150 * time.Millisecond
	inBed(t, pooltest.Disk, 2, []string{"a:d", "b:d"}, func(b *bed) {
		b.put(b.create("a", "v"), 0, 7)
		b.put(b.create("b", "w"), 0, 8)
		b.Network.SetRoundTrip("a", "b", roundTrip)
		b.Cluster.Log.SetFate(func(*catalog.Change) pooltest.Fate { return pooltest.Fate{Delay: roundTrip} })

		b.Cluster.Log.MoveVMs(map[string]string{"w": "a"}, false)
		b.expect(b.failOver("b"), 0, 7)
		time.Sleep(10 * time.Second)
		require.NotContains(b, strings.Join(b.logged(), "\n"), "degraded")
	})
}
