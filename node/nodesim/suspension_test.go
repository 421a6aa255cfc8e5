package nodesim

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/node/health"
	"ringo/testkit/tier"
)

// runWithSuspensions is run, with suspensions that end or expire during long partitions.
func runWithSuspensions(w *world, seed uint64) {
	defer w.end()
	w.install()
	a := w.newAdmin()
	a.disturb(seed, a.act, func(m *machine) {
		_ = w.ask(pick(w, w.machines), http.MethodPut, "/v1/cluster/ha", pick(w, []v1.SetHA{{For: 60}, {For: 60}, {On: true}}))
		if w.rand.IntN(3) == 0 {
			w.inject(w.isolation, m, w.between(50*time.Second, 90*time.Second))
		} else {
			w.randomFault(m)
		}
	})
	w.inTurn(a.recover, func() { time.Sleep(70 * time.Second) }, a.loseOne)
}

// unplug cuts machines from all other nodes.
func (w *world) unplug(some ...*machine) (end func()) {
	var ends []func()
	for _, m := range some {
		for _, other := range w.machines {
			ends = append(ends, w.cutBothWays(m.address, other.address)...)
		}
	}
	return w.all("a switch is off", ends)
}

func (m *machine) reportsSuspension() bool {
	return slices.ContainsFunc(m.up.Load().member.Problems(), func(p health.Problem) bool { return p.Kind == health.HASuspended })
}

// TestSwitchRestartsWhileHAIsSuspended: the guest runs throughout. Its writes go on where they need no other
// node and no quorum, and else wait.
func TestSwitchRestartsWhileHAIsSuspended(t *testing.T) {
	tier.Long(t)
	for name, c := range map[string]struct {
		kind       int
		san, waits bool
	}{"heartbeats": {twoArrays, false, false}, "the SAN too": {twoArrays, true, true}, "mirror on the nodes": {ownDisks, false, true}} {
		t.Run(name, func(t *testing.T) {
			scenario(t, layout{kind: c.kind, nodes: 3}, func(t *testing.T, w *world) {
				a, b := w.machines[0], w.machines[1]
				g := w.protectedGuest(b, mirroredVM, 2)
				time.Sleep(30 * time.Second) // until its volume has grown
				w.must(a, http.MethodPut, "/v1/cluster/ha", v1.SetHA{For: 1800})
				before, ends := g.running(), []func(){w.unplug(w.machines...)}
				if c.san {
					ends = append(ends, w.pathLoss(w.machines, 0, 1))
				}
				g.longestStall()
				for range 300 {
					time.Sleep(time.Second)
					require.True(t, slices.Equal(before, g.running()))
				}
				require.Equal(t, c.waits, g.longestStall() > 5*time.Second)
				require.True(t, b.reportsSuspension())
				w.all("the outage", ends)()
				w.mustWrite(time.Minute, g)
				time.Sleep(time.Minute)
				require.True(t, slices.Equal(before, g.running()))

				w.must(a, http.MethodPut, "/v1/cluster/ha", v1.SetHA{On: true})
				defer w.unplug(b)()
				time.Sleep(failoverTime)
				require.NotEqual(t, b.name, g.await(latency).on.name)
				require.False(t, a.reportsSuspension())
			})
		})
	}
}

func TestSuspensionEndsWhileTheOwnerIsCutOff(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		g := w.protectedGuest(b, mirroredVM, 1)
		w.must(a, http.MethodPut, "/v1/cluster/ha", v1.SetHA{For: 60})
		defer w.unplug(b)()
		w.must(a, http.MethodPut, "/v1/cluster/ha", v1.SetHA{On: true})
		time.Sleep(40 * time.Second)
		c, err := a.api.Cluster().Get(t.Context())
		require.NoError(t, err)
		require.Equal(t, []string{b.name}, c.Suspension.Awaited)
		require.Equal(t, b.name, g.running()[0].on.name)
		time.Sleep(30 * time.Second) // the world fails if the VM runs twice
		require.NotEqual(t, b.name, g.running()[0].on.name)
		w.mustWrite(failoverTime, g)
	})
}

func TestSuspensionHasReachedADistantOwnerWhenItIsDone(t *testing.T) {
	scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
		a, b := w.machines[0], w.machines[1]
		g := w.protectedGuest(b, mirroredVM, 1)
		for _, other := range w.machines {
			w.net.SetDelay(b.address.String(), other.address.String(), 50*time.Millisecond)
		}
		w.must(a, http.MethodPut, "/v1/cluster/ha", v1.SetHA{For: 60})
		defer w.unplug(b)()
		time.Sleep(30 * time.Second)
		require.Len(t, g.running(), 1)
	})
}
