package nodesim

import (
	"net/http"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/member"
)

const (
	steps = 8
	// recoveryTime is how long the VMs may take to write again once the faults are over. The
	// longest wait is a node's minute before it tries a VM again that it could not start.
	recoveryTime = 3 * time.Minute
	// failoverTime is how long they may take when one node is lost and all else is well.
	failoverTime = 15 * time.Second
	// pathFailoverTime is the same for a node that has lost its SAN.
	pathFailoverTime = time.Minute
)

// run is the course of one seed: random actions and faults, and then the proof that all is well.
func run(w *world, seed uint64) {
	defer w.end()
	w.install()
	a := w.newAdmin()
	a.disturb(seed, a.act, a.randomFault)
	w.inTurn(a.recover, a.maintain, a.loseOne)
}

// inTurn runs the phases of a seed until one fails.
func (w *world) inTurn(phases ...func()) {
	for _, phase := range phases {
		if !w.failed.Load() {
			phase()
		}
	}
}

// disturb mixes actions and faults.
func (a *admin) disturb(seed uint64, act func() []*machine, fault func(*machine)) {
	w := a.world
	switch seed % 5 {
	case 0:
		a.migrateSlowly()
	case 1, 2:
		for range len(w.machines) { // only a large cluster keeps its quorum through two faults
			a.disturbSwitchover()
		}
	}
	for range steps {
		if w.failed.Load() {
			return
		}
		// A fault often hits a machine within the milliseconds that an action takes.
		concerned := w.machines
		if w.rand.IntN(4) > 0 {
			concerned = act()
			time.Sleep(w.between(0, 40*time.Millisecond))
		}
		for w.rand.IntN(2) == 0 {
			fault(pick(w, concerned))
			time.Sleep(w.between(0, 20*time.Millisecond))
		}
		time.Sleep(w.between(0, 6*time.Second))
	}
}

// recover waits for the end of all faults, and undoes what the administrator has left half done.
func (a *admin) recover() {
	a.work.Wait()
	for end := time.Now().Add(recoveryTime); !a.settled(); time.Sleep(time.Second) {
		a.work.Wait()
		if time.Now().After(end) {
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
	if a.ownHome != nil {
		_ = a.ask(a.ownHome, http.MethodPost, "/v1/vms/"+ownVM+"/start", nil) // it may run already
		a.mustWrite(failoverTime, a.own)
	}
}

// settled reports whether every node is up and has been a sound member for a while.
func (a *admin) settled() bool {
	for range 6 {
		for _, m := range a.machines {
			b, sound := m.up.Load(), false
			if b != nil {
				sound, _ = member.Read(b.member, func(v agent.View) bool { return v.Leased && !v.Disarmed && len(v.Voters) >= min(a.members(), 3) })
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
	m := pick(a.world, a.machines)
	if a.rand.IntN(3) > 0 {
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
	end, before := time.Now().Add(within), map[*guest]uint64{}
	for _, g := range guests {
		before[g] = g.writes()
	}
	for _, g := range guests {
		for goal := g.writes() + 2; g.writes() < goal && !w.failed.Load(); time.Sleep(writeEvery / 2) {
			if !time.Now().After(end) {
				continue
			}
			if g.writes() < before[g]+2 { // else it has written while the others were awaited
				w.failf("%s has not written for %v", g.name, within)
			}
			break
		}
	}
}
