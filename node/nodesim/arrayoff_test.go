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
	failover := map[string]time.Duration{"leader": 6 * time.Second, "follower": 3200 * time.Millisecond}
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
