package sim

import (
	"fmt"
	"testing"
	"time"

	"ringo/cluster/core/state"
	"ringo/testkit/tier"
)

// TestLarge loses a node with 200 VMs out of 64 nodes with 8,000.
func TestLarge(t *testing.T) {
	tier.Long(t)
	o := Options{Nodes: 64, VMs: 8000, Memory: 250, Lease: 3 * time.Second, Margin: 100 * time.Millisecond, Drift: 0.001, Keep: 1000}
	o.Prepare = func(s *state.State) {
		for i := range o.VMs {
			v := s.VMs[fmt.Sprintf("vm%d", i)]
			v.Definition = fmt.Sprintf("%0500d", i)
			v.Owner = "node64"
			if i >= 200 {
				v.Owner = fmt.Sprintf("node%d", i%63+1)
			}
			s.LastEpoch++
			v.Epoch = s.LastEpoch
		}
	}
	began := time.Now()
	all, placed, err := Lose(1, o, "node64")
	t.Logf("all ran again %v after the loss, %v after the lease had run out; the simulation took %v", all, placed, time.Since(began))
	if err != nil {
		t.Fatal(err)
	}
	if placed > 3*time.Second {
		t.Errorf("it took %v to place 200 VMs", placed)
	}
}
