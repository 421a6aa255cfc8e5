package nodesim

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/cluster/core"
	"ringo/node/health"
	"ringo/storage/catalog"
	"ringo/storage/medium/mediumtest"
)

// liveScenario has three nodes, of which the first has an HA VM and two others, on a cluster volume and on a LUN.
func liveScenario(t *testing.T, kind int, test func(t *testing.T, w *world, a *machine)) {
	liveScenarioIn(t, layout{kind: kind, nodes: 3}, test)
}

// liveRoom builds nodes that can restart live.
func liveRoom(t *testing.T, l layout, test func(t *testing.T, w *world)) {
	medium := mediumtest.Disk(t)
	t.Chdir(t.TempDir())
	synctest.Test(t, func(t *testing.T) {
		w := newRoom(t, 1, medium)
		w.restartsLive = true
		defer w.end()
		w.build(l)
		test(t, w)
	})
}

func liveScenarioIn(t *testing.T, l layout, test func(t *testing.T, w *world, a *machine)) {
	liveRoom(t, l, func(t *testing.T, w *world) {
		a := w.machines[0]
		protected := w.poolGuest(mirroredVM, 2)
		w.localGuest(a, w.poolGuest(plainVMOnPool, 2))
		onLUN := w.newGuest(plainVMOnLUN)
		onLUN.disk = v1.DefinedDisk{SAN: "raw/1"}
		w.localGuest(a, onLUN)
		w.protect(protected.definition())
		if at := protected.await(latency).on; at != a {
			w.must(at, http.MethodPost, protected.path()+"/move", v1.Move{To: a.name})
		}
		w.runGuests()
		w.mustWrite(failoverTime, w.guests...)
		test(t, w, a)
	})
}

func (w *world) requireAllOn(m *machine) {
	w.mustWrite(failoverTime, w.guests...)
	for _, g := range w.guests {
		require.Equal(w.t, m.name, g.await(latency).on.name, g.name)
	}
}

func TestAMemberRestartsUnderItsVMs(t *testing.T) {
	for _, kind := range []int{twoArrays, ownDisks} {
		liveScenario(t, kind, func(t *testing.T, w *world, a *machine) {
			for _, role := range []string{"the leader", "a follower"} {
				start, refused := a.restartLive()
				require.Empty(t, refused)
				require.Empty(t, start.Lost)
				require.Equal(t, 3, start.Kept)
				t.Logf("%s: a pause of %.3f s; disks after %.3f s", role, start.Pause, start.DiskWait)
				require.Less(t, start.Pause, 1.0)
				w.requireAllOn(a)
				w.awaitWhole()
			}
		})
	}
}

func TestTheClusterWaitsForASlowLiveRestart(t *testing.T) {
	liveScenario(t, twoArrays, func(t *testing.T, w *world, a *machine) {
		a.warmStart.Store(int64(core.MaxAbsence - 10*time.Second))
		start, _ := a.restartLive()
		require.Equal(t, 3, start.Kept)
		w.requireAllOn(a)

		a.cutPower() // the absence is over
		w.mustWrite(failoverTime, w.guests[0])
	})
}

func TestKeptVMsThatHaveRunElsewhereAreDropped(t *testing.T) {
	liveScenario(t, twoArrays, func(t *testing.T, w *world, a *machine) {
		a.warmStart.Store(int64(3 * core.MaxAbsence))
		w.cleanup.Go(func() {
			time.Sleep(core.MaxAbsence + failoverTime)
			for _, g := range w.guests[1:] {
				w.must(w.machines[1], http.MethodPost, g.path()+"/recover", v1.Recover{Start: true})
			}
		})
		start, _ := a.restartLive()
		require.Zero(t, start.Kept)
		require.Len(t, start.Lost, 3)
		w.mustWrite(failoverTime, w.guests...)
		for _, g := range w.guests {
			require.NotSame(t, a, g.await(latency).on, g.name)
		}
	})
}

func TestAPendingChangeOfAnHAVMStaysPending(t *testing.T) {
	liveScenario(t, twoArrays, func(t *testing.T, w *world, a *machine) {
		g := w.guests[0]
		changed := g.definition()
		require.NoError(t, a.pool().CreateWith("other", slots*slotSize, 2))
		changed.Disks[0] = onPool("other")
		w.must(a, http.MethodPut, g.path(), changed)
		for range 2 {
			start, refused := a.restartLive()
			require.Empty(t, refused)
			require.Equal(t, 3, start.Kept)
			w.requireAllOn(a)
			v := g.await(latency).vm
			require.Equal(t, g.disk.Volume, v.Definition().Disks[0].Volume)
			require.Equal(t, changed.Disks[0].Volume, v.Next().Disks[0].Volume)
		}
	})
}

func TestAMemberKeepsItsVMsThroughAPanic(t *testing.T) {
	liveScenario(t, twoArrays, func(t *testing.T, w *world, a *machine) {
		a.panic()
		time.Sleep(failoverTime)
		start := a.up.Load().node.LiveStart()
		require.Empty(t, start.Lost)
		require.Equal(t, 3, start.Kept)
		w.requireAllOn(a)
	})
}

func TestAnImageThatCannotReachTheClusterGoesBack(t *testing.T) {
	liveScenario(t, twoArrays, func(t *testing.T, w *world, a *machine) {
		require.NoError(t, a.up.Load().node.Update(mediumtest.Image(2, 4096)))
		boots := len(a.boots)
		w.cleanup.Go(func() {
			for a.up.Load() != nil && !w.ended.Load() {
				time.Sleep(latency)
			}
			defer w.all("a is cut off", slices.Concat(w.cutBothWays(a.address, w.machines[1].address), w.cutBothWays(a.address, w.machines[2].address)))()
			for len(a.boots) < boots+2 && !w.ended.Load() {
				time.Sleep(latency)
			}
		})
		start, _ := a.restartLive()
		require.True(t, start.FellBack)
		require.Empty(t, start.Lost)
		w.requireAllOn(a)
	})
}

func TestALiveUpdateOfTheClusterMovesNoVM(t *testing.T) {
	liveScenario(t, ownDisks, func(t *testing.T, w *world, a *machine) {
		ctx, cancel := context.WithTimeout(t.Context(), updateTime)
		defer cancel()
		for _, g := range w.guests {
			g.longestStall()
		}
		require.NoError(t, a.api.UpdateClusterLive(ctx, mediumtest.Image(1, 4096), w.logf))
		for _, m := range w.machines {
			n := m.up.Load().node
			require.Equal(t, "b", n.Slot(), m.name)
			require.Empty(t, n.LiveStart().Lost)
		}
		require.Equal(t, 3, a.up.Load().node.LiveStart().Kept)
		w.requireAllOn(a)
		for _, g := range w.guests {
			require.Less(t, g.longestStall(), updateStall, g.name)
		}
	})
}

func TestALiveRestartIsRefusedWhileTheClusterNeedsTheVote(t *testing.T) {
	liveScenario(t, twoArrays, func(t *testing.T, w *world, a *machine) {
		w.machines[2].cutPower()
		time.Sleep(time.Minute)
		_, refused := a.restartLive()
		require.Equal(t, "quorum", refused)
		check, err := a.api.Node().CheckLive(t.Context())
		require.NoError(t, err)
		require.Contains(t, check.Obstacles[0].Text, "no answer from "+w.machines[2].name)

		w.must(a, http.MethodPut, "/v1/cluster/ha", v1.SetHA{For: 600})
		time.Sleep(time.Second)
		start, _ := a.restartLive()
		require.Equal(t, 3, start.Kept)
		w.requireAllOn(a)
	})
}

// atJump calls f when a machine is between two starts.
func (w *world) atJump(m *machine, f func()) {
	w.cleanup.Go(func() {
		for m.up.Load() != nil && !w.ended.Load() {
			time.Sleep(latency)
		}
		f()
	})
}

// atRegistration calls f when the cluster has registered the next start of a machine.
func (w *world) atRegistration(m *machine, f func()) {
	before := m.clusterState().Members[m.name].Boot
	w.atJump(m, func() {
		for w.machines[1].clusterState().Members[m.name].Boot == before && !w.ended.Load() {
			time.Sleep(latency / 4)
		}
		f()
	})
}

func TestKeptVMsWaitForArraysThatAreLate(t *testing.T) {
	for _, late := range []time.Duration{20 * time.Second, 80 * time.Second} {
		t.Run(late.String(), func(t *testing.T) {
			liveScenario(t, twoArrays, func(t *testing.T, w *world, a *machine) {
				w.atJump(a, func() {
					defer w.bothPaths(a)()
					time.Sleep(late)
				})
				start, _ := a.restartLive()
				require.Empty(t, start.Lost)
			})
		})
	}
}

func TestAnImageThatIsRegisteredAndGetsNoLeaseGoesBack(t *testing.T) {
	liveScenario(t, twoArrays, func(t *testing.T, w *world, a *machine) {
		require.NoError(t, a.up.Load().node.Update(mediumtest.Image(2, 4096)))
		boots := len(a.boots)
		w.atRegistration(a, func() {
			defer w.partition(a, w.machines[1:])()
			for len(a.boots) < boots+2 && !w.ended.Load() {
				time.Sleep(latency)
			}
		})
		start, _ := a.restartLive()
		require.True(t, start.FellBack)
		require.Empty(t, start.Lost)
	})
}

func TestAPanicJustAfterTheRegistrationKeepsTheVMs(t *testing.T) {
	liveScenario(t, twoArrays, func(t *testing.T, w *world, a *machine) {
		w.atRegistration(a, a.panic)
		start, _ := a.restartLive()
		require.Empty(t, start.Lost)
	})
}

// TestAPoolWithAPassphraseStaysUnlocked restarts all nodes at once, so that none can ask another for the key.
func TestAPoolWithAPassphraseStaysUnlocked(t *testing.T) {
	liveScenarioIn(t, layout{kind: twoArrays, nodes: 3, unlock: catalog.Passphrase}, func(t *testing.T, w *world, a *machine) {
		var all sync.WaitGroup
		for _, m := range w.machines {
			all.Go(m.panic)
		}
		all.Wait()
		time.Sleep(failoverTime)
		for _, m := range w.machines {
			require.False(t, m.reports(health.PoolLocked), m.name)
		}
		w.mustWrite(failoverTime, w.guests...)
	})
}

func TestAfterAPanicAFaultTolerantVMIsLeftToItsSecondary(t *testing.T) {
	liveRoom(t, ftLayouts[0], func(t *testing.T, w *world) {
		w.runGuests()
		f := w.newFTWorld(w.machines[1])
		primary, secondary := f.primary, f.secondary

		primary.panic()
		time.Sleep(failoverTime)
		start := primary.up.Load().node.LiveStart()
		require.Len(t, start.Lost, 1)
		require.ErrorContains(t, start.Lost[0], "it has a secondary")
		f.requireWritesOn(secondary)
		f.auditVolume()
	})
}
