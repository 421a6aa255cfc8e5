package nodesim

import (
	"fmt"
	"testing"
	"time"

	"ringo/testkit/tier"
)

// TestFigureNodeLostWithArrayOff: an array that is off adds nothing to a failover, unless it went off so
// late that it does not count as lost yet when the lease ends.
func TestFigureNodeLostWithArrayOff(t *testing.T) {
	tier.Long(t)
	const arrayLoss = 5500 * time.Millisecond
	failover := map[string]time.Duration{"leader": 6 * time.Second, "follower": slowestFailover(t)}
	for _, before := range []time.Duration{10 * time.Second, 3 * time.Second, 0, -2 * time.Second} {
		for i, role := range []string{"leader", "follower"} {
			scenario(t, layout{kind: twoArrays, nodes: 3, latency: arrayTime}, func(t *testing.T, w *world) {
				g := w.startOn(w.machines[i], "mirrored", 8*mib)
				timeToWrite(g)
				time.Sleep(15 * time.Second)
				late := max(-before, 0)
				if late > 0 {
					w.machines[i].cutPower()
					time.Sleep(late)
				}
				defer w.turnOff(0)()
				if late == 0 {
					time.Sleep(before)
					w.machines[i].cutPower()
				}
				w.figure(fmt.Sprintf("the %s is lost %v after an array, until its VM has written", role, before), late+timeToWrite(g), max(failover[role], arrayLoss-before))
			})
		}
	}
}

// slowestFailover returns the longest time until the VM of a lost follower has written, while all arrays are on. That time
// depends on how long ago the follower has renewed its lease, so the power is cut at each phase of the renewal.
func slowestFailover(t *testing.T) (slowest time.Duration) {
	const renewal, step = 500 * time.Millisecond, 50 * time.Millisecond
	for phase := time.Duration(0); phase < renewal; phase += step {
		scenario(t, layout{kind: twoArrays, nodes: 3, latency: arrayTime}, func(t *testing.T, w *world) {
			g := w.startOn(w.machines[1], "mirrored", 8*mib)
			timeToWrite(g)
			time.Sleep(15*time.Second + phase)
			w.machines[1].cutPower()
			took := timeToWrite(g)
			// The leader counts the follower as lost after 3.1 s, and looks every 0.1 s.
			w.figure(fmt.Sprintf("the follower is lost at phase %v, until its VM has written", phase), took, 3350*time.Millisecond)
			slowest = max(slowest, took)
		})
	}
	return slowest + step
}
