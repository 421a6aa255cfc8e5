package clusterpool_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/pooltest"
	"ringo/storage/clusterpool/remote"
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

// keepLegs fails the test if any state of the catalog has a leg that is not current. The last state would not show
// that, since a resync soon brings a dropped leg back.
func (b *bed) keepLegs() {
	reported := false
	b.Cluster.Log.Observe(func(s *catalog.State, _ *catalog.Change) {
		for _, v := range s.Volumes {
			for _, g := range v.Legs {
				if g.State != catalog.Current && !reported {
					reported = true
					b.Errorf("the leg of %s on %s is %v", v.Name, g.Domain, g.State)
				}
			}
		}
	})
}

// failOverCrosswise gives the VM v to b, and the VM w to a. That retires all routes of both nodes, which stay alive.
func (b *bed) failOverCrosswise() *clusterpool.Disk {
	b.Helper()
	b.Cluster.Log.MoveVMs(map[string]string{"w": "a"}, false)
	return b.failOver("b")
}

// delays are the times that a cluster's links, log and disks take.
type delays struct{ roundTrip, commit, disk time.Duration }

// inSlowBed runs a test with two mirrored volumes: v on node a, and w on node b. It passes w to the test.
func inSlowBed(t *testing.T, d delays, f func(b *bed, w *clusterpool.Disk)) {
	inBed(t, pooltest.Disk, 2, []string{"a:d", "b:d"}, func(b *bed) {
		b.put(b.create("a", "v"), 0, 7)
		w := b.create("b", "w")
		b.put(w, 0, 8)
		b.Network.SetRoundTrip("a", "b", d.roundTrip)
		b.Cluster.Log.SetFate(func(*catalog.Change) pooltest.Fate { return pooltest.Fate{Delay: d.commit} })
		for name := range b.luns {
			b.setRules(name, func(*pooltest.Command) (pooltest.Timing, bool) { return pooltest.Timing{Run: d.disk}, true })
		}
		f(b, w)
	})
}

// A failover retires the routes of the old owner, also the one to its own disk. If that node is alive, it commits
// a new route. A distant peer then needs longer to connect again than a lost disk is waited for.
func TestFailoverKeepsTheLegOfADistantLiveNode(t *testing.T) {
	const roundTrip = 150 * time.Millisecond
	for _, disk := range []time.Duration{100 * time.Microsecond, 5 * time.Millisecond, 50 * time.Millisecond} {
		t.Run(disk.String(), func(t *testing.T) {
			inSlowBed(t, delays{roundTrip: roundTrip, commit: roundTrip, disk: disk}, func(b *bed, _ *clusterpool.Disk) {
				b.keepLegs()
				b.expect(b.failOverCrosswise(), 0, 7)
				time.Sleep(10 * time.Second)
			})
		})
	}
}

// nearby are the delays of nodes in one room.
var nearby = delays{roundTrip: 2 * time.Millisecond, commit: time.Millisecond, disk: 5 * time.Millisecond}

// deadNodeStall is the longest that a write may wait for a dead node's disk: the silence that ends the connection,
// the grace of 500 ms, and some time to drop the leg.
const deadNodeStall = remote.Silence + 750*time.Millisecond

// writeWithoutNodeA cuts the power of node a, and requires that w soon goes on without that node's disk.
func (b *bed) writeWithoutNodeA(w *clusterpool.Disk) {
	b.Helper()
	b.powerCut("a")
	began := time.Now()
	b.put(w, 0, 9)
	require.Less(b, time.Since(began), deadNodeStall)
	require.Equal(b, "a:d stale, b:d", b.placesOf("w"))
	b.expect(w, 0, 9)
}

// Node a commits a new route to its disk while b stays connected. When a dies later, that route is no sign of life
// any more, so b must not wait for a whole dial.
func TestOldRouteOfADeadNodeDelaysNoWrite(t *testing.T) {
	inSlowBed(t, nearby, func(b *bed, w *clusterpool.Disk) {
		before := b.lun("a:d").Routes
		b.failOver("b")
		time.Sleep(10 * time.Second)
		after := b.lun("a:d").Routes
		require.Greater(b, after["a"].Number, before["a"].Number)
		require.Equal(b, before["b"], after["b"])
		b.writeWithoutNodeA(w)
	})
}

// The new route earns the disk one dial, and no more.
func TestNodeThatDiesAfterItsNewRouteStallsWritesBriefly(t *testing.T) {
	inSlowBed(t, nearby, func(b *bed, w *clusterpool.Disk) {
		l := b.lun("a:d")
		retire := &catalog.RouteList{LUN: l.ID, Routes: []catalog.Route{l.Routes["a"], l.Routes["b"]}}
		require.NoError(b, b.nodes["c"].View.Propose(b.Context(), &catalog.Change{Retire: retire}))
		b.await("a new route of node a", time.Second, func() bool { return b.lun("a:d").Routes["a"].Number != 0 })
		require.Zero(b, b.lun("a:d").Routes["b"].Number, "b has not connected again yet")
		b.writeWithoutNodeA(w)
	})
}

// The live node needs longer to commit its new route than a lost disk is waited for, so the peer has nobody to dial
// meanwhile.
func TestFailoverKeepsTheLegOfALiveNodeThatCommitsSlowly(t *testing.T) {
	for name, d := range map[string]delays{
		"slow log":           {roundTrip: 2 * time.Millisecond, commit: 600 * time.Millisecond, disk: 100 * time.Microsecond},
		"slow log and disks": {roundTrip: 2 * time.Millisecond, commit: 450 * time.Millisecond, disk: 50 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			inSlowBed(t, d, func(b *bed, _ *clusterpool.Disk) {
				b.keepLegs()
				b.expect(b.failOverCrosswise(), 0, 7)
				time.Sleep(10 * time.Second)
			})
		})
	}
}
