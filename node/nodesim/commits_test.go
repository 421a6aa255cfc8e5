package nodesim

import (
	"testing"
	"time"

	"ringo/testkit/tier"
)

// TestFaultAtEachCommit aims a power cut and a partition at every commit of a change.
func TestFaultAtEachCommit(t *testing.T) {
	type maker func(*changer, *modelVM) change
	for name, x := range map[string]struct {
		local, quick bool
		make         maker
	}{
		"protect":              {true, true, (*changer).changeProtection},
		"unprotect":            {false, true, (*changer).changeProtection},
		"rename":               {false, false, (*changer).rename},
		"snapshot":             {false, false, (*changer).snapshot},
		"revert":               {false, false, (*changer).revert},
		"delete":               {false, false, (*changer).deleteSnapshot},
		"move":                 {false, false, (*changer).moveVolume},
		"move with a snapshot": {false, false, (*changer).moveVolume},
		"backup":               {false, false, (*changer).backUp},
	} {
		t.Run(name, func(t *testing.T) {
			if !x.quick {
				tier.Long(t)
			}
			scenario(t, layout{kind: oneArray, nodes: 3}, func(t *testing.T, w *world) {
				c := &changer{world: w}
				c.define(w.machines[0], "web", x.local, asDefined)
				v := c.vms[0]
				possible := func(make maker) (x change) {
					for x.send == nil || x.refused {
						x = make(c, v)
					}
					return x
				}
				prepare := func() {
					snapshots := 0
					if name == "rename" || name == "revert" || name == "delete" || name == "move with a snapshot" {
						snapshots = 1
					}
					for len(v.snapshots) > snapshots && !w.failed.Load() {
						c.step(v, possible((*changer).deleteSnapshot), aim{})
					}
					if len(v.snapshots) < snapshots {
						c.step(v, possible((*changer).snapshot), aim{})
					}
					if (v.node != "") != x.local {
						c.step(v, possible((*changer).changeProtection), aim{})
					}
				}
				hits := 0
				for _, f := range []fault{w.powerCut, w.cutOff} {
					for commits := uint64(1); commits < 24 && !w.failed.Load(); commits++ {
						prepare()
						if !c.step(v, possible(x.make), aim{f, commits, time.Duration(0)}) {
							break
						}
						hits++
					}
				}
				least := 4
				if name == "rename" { // it takes one commit, which each of the two faults hits
					least = 2
				}
				if hits < least {
					w.failf("only %d faults have hit the change", hits)
				}
				w.inTurn(c.checkSnapshots)
			})
		})
	}
}
