package nodesim

import (
	"fmt"
	"net/http"
	"os"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/internal/tier"
)

// TestSeeds runs the seeds from 1 on; RINGO_NODE_SEEDS says how many. RINGO_SEED runs one.
func TestSeeds(t *testing.T) {
	first, last := uint64(1), tier.Pick[uint64](200, 500, 100_000)
	if testing.Short() {
		last = 10
	}
	number := func(name string, into ...*uint64) {
		for _, n := range into {
			if text := os.Getenv(name); text != "" {
				var err error
				*n, err = strconv.ParseUint(text, 10, 64)
				require.NoError(t, err, name)
			}
		}
	}
	number("RINGO_NODE_SEEDS", &last)
	number("RINGO_SEED", &first, &last)
	failures := 0
	for seed := first; seed <= last && failures < 5; seed++ {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { run(t, seed) }) }) {
			failures++
		}
	}
}

const (
	steps = 8
	// slowCopy is the bandwidth of a slow live migration, in bytes per second.
	slowCopy = 4 << 10
	// recoveryTime is how long the VMs may take to write again once the faults are over. The
	// longest wait is a node's minute before it tries a VM again that it could not start.
	recoveryTime = 3 * time.Minute
	// failoverTime is how long they may take when one node is lost and all else is well.
	failoverTime = 15 * time.Second
	// pathFailoverTime is the same for a node that has lost its SAN.
	pathFailoverTime = time.Minute
)

func run(t *testing.T, seed uint64) {
	w := newWorld(t, seed)
	defer w.end()
	w.install()
	a := &admin{world: w, ownBusy: make(chan struct{}, 1), snapshots: map[string]content{}}
	if seed%5 == 0 {
		a.migrateSlowly()
	}
	for range steps {
		if w.failed.Load() {
			return
		}
		// A fault often hits a machine within the milliseconds that an action takes.
		concerned := w.machines
		if w.rand.IntN(4) > 0 {
			concerned = a.act()
			time.Sleep(w.between(0, 40*time.Millisecond))
		}
		for w.rand.IntN(2) == 0 {
			w.fault(pick(w, concerned))
			time.Sleep(w.between(0, 20*time.Millisecond))
		}
		time.Sleep(w.between(0, 6*time.Second))
	}
	for _, phase := range []func(){a.recover, a.maintain, a.loseOne} {
		if !w.failed.Load() {
			phase()
		}
	}
}

// recover waits for the end of all faults, and undoes what the administrator has left half done.
func (a *admin) recover() {
	a.work.Wait()
	for end := time.Now().Add(recoveryTime); !a.settled(); time.Sleep(time.Second) {
		if a.work.Wait(); time.Now().After(end) {
			a.failf("the cluster is not whole %v after the last fault", recoveryTime)
			return
		}
	}
	a.logf("all faults are over")
	for _, m := range a.machines {
		_ = a.ask(m, http.MethodPost, "/v1/cluster/resume", nil)
	}
	for _, g := range a.protected() {
		// A start is refused for the seconds in which the last stop is still under way.
		for try := 0; try < 4 && !a.machines[0].up.Load().member.VM(g.name).On; try++ {
			_ = a.ask(a.machines[0], http.MethodPost, "/v1/vms/"+g.name+"/start", nil)
			time.Sleep(5 * time.Second)
		}
	}
	a.mustWrite(recoveryTime, a.protected()...)
}

// settled reports whether every node is up and has been a sound member for a while.
func (a *admin) settled() bool {
	for range 6 {
		for _, m := range a.machines {
			b, sound := m.up.Load(), false
			if b != nil {
				_ = b.member.View(func(v agent.View) { sound = v.Leased && !v.Disarmed && len(v.Voters) >= min(len(a.machines), 3) })
			}
			if !sound {
				return false
			}
		}
		time.Sleep(time.Second)
	}
	return true
}

// loseOne takes a node's power, or its paths to the SAN, for good while all else is well.
func (a *admin) loseOne() {
	time.Sleep(5 * time.Second)
	a.mustWrite(recoveryTime, a.protected()...)
	all := a.protected()
	if m := pick(a.world, a.machines); a.rand.IntN(3) > 0 {
		m.cutPower()
		a.mustWrite(failoverTime, all...)
	} else {
		defer a.pathLoss([]*machine{m}, 0, 1)()
		a.mustWrite(pathFailoverTime, all...)
	}
}

// protected are the guests whose VMs the cluster has.
func (a *admin) protected() (all []*guest) {
	for _, g := range a.guests {
		for _, m := range a.machines {
			if b := m.up.Load(); b != nil && b.member.VM(g.name) != nil {
				all = append(all, g)
				break
			}
		}
	}
	return all
}

// mustWrite waits until each guest has flushed a few more writes.
func (w *world) mustWrite(within time.Duration, guests ...*guest) {
	end := time.Now().Add(within)
	for _, g := range guests {
		for goal := g.writes() + 2; g.writes() < goal && !w.failed.Load(); time.Sleep(writeEvery / 2) {
			if time.Now().After(end) {
				w.failf("%s has not written for %v", g.name, within)
			}
		}
	}
}
