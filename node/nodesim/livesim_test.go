package nodesim

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"

	"ringo/api/v1"
	"ringo/cluster/core"
	"ringo/internal/panics"
	"ringo/node/nodetest"
	"ringo/storage/medium"
	"ringo/storage/medium/mediumtest"
)

const (
	// plainVMOnPool and plainVMOnLUN have no HA.
	plainVMOnPool, plainVMOnLUN = "local", "local-lun"
	// usualWarmStart is what the image takes from the jump to its drivers.
	usualWarmStart = 100 * time.Millisecond
	// withoutMigrations is a seed with which disturb does not begin with migrations.
	withoutMigrations = 3
)

// prepareWarm lets a boot restart live, and gives it what the last one has left.
func (m *machine) prepareWarm(b *boot, left *nodetest.Remains) {
	host := &m.hardware.Host
	if left == nil {
		b.warm = m.hardware.EnableWarm()
	} else {
		b.warm = m.hardware.StartWarm(m.w.t, left)
	}
	if left != nil && (left.Slot != "" || left.Handover.FellBack) {
		other, _ := medium.Other(host.Slot)
		host.Slot = medium.Slots[other]
	}
	b.warm.OnJump = func(left *nodetest.Remains) { m.jump(b, left) }
}

// jump ends a boot at this instant, and starts the next one warm. A power cut in between takes the memory.
func (m *machine) jump(b *boot, left *nodetest.Remains) {
	if !m.up.CompareAndSwap(b, nil) {
		return
	}
	m.w.logf("%s jumps", m.name)
	cuts := m.powerCuts
	m.halt(b)
	m.w.background(func() {
		time.Sleep(max(time.Duration(m.warmStart.Swap(0)), usualWarmStart))
		m.power <- struct{}{}
		defer func() { <-m.power }()
		if m.powerCuts == cuts {
			m.boot(left)
		}
	})
}

// liveAdmin restarts nodes under their VMs.
type liveAdmin struct{ *admin }

// runWithLiveRestarts mixes live restarts, live updates and panics with faults. Even seeds have a cluster pool.
func runWithLiveRestarts(t *testing.T, seed uint64, medium []byte) {
	var w *world
	if seed%2 == 0 {
		w = newRoom(t, seed, medium)
		w.restartsLive = true
		defer w.end()
		l := w.randomLayout()
		l.unlock = encryptionOf(seed)
		w.build(l)
		w.installOnPool()
		w.localGuest(pick(w, w.machines), w.poolGuest(plainVMOnPool, l.copies()))
	} else {
		w = newWorld(t, seed, medium)
		w.restartsLive = true
		defer w.end()
		w.install()
	}
	for _, g := range w.guests {
		g.flushAfter = writeEvery / 3
	}
	a := liveAdmin{w.newAdmin()}
	a.disturb(withoutMigrations, a.act, a.fault)
	w.inTurn(a.recover, a.restartEach, a.recover, a.loseOne)
}

// localGuest starts a guest in a VM without HA.
func (w *world) localGuest(m *machine, g *guest) *guest {
	w.must(m, http.MethodPost, "/v1/vms", definition(g.name, g.disk, guestMemory))
	w.must(m, http.MethodPost, g.path()+"/start", nil)
	return g
}

// act begins a restart. It may take so long that the cluster fails the node's VMs over.
func (a liveAdmin) act() []*machine {
	m := a.place(pick(a.world, a.guests))
	if a.rand.IntN(4) == 0 {
		return a.admin.act()
	}
	m.warmStart.Store(int64(pick(a.world, []time.Duration{0, 0, 0, 2 * time.Second, 6 * time.Second, core.MaxAbsence + 10*time.Second})))
	switch a.rand.IntN(4) {
	case 0:
		a.background(m.panic)
	case 1:
		a.background(func() { a.updateLive(m) })
		if a.rand.IntN(2) == 0 {
			after := a.between(0, 5*time.Second)
			a.background(func() {
				time.Sleep(after)
				m.failFatally()
			})
		}
	default:
		a.background(func() { _ = a.ask(m, http.MethodPost, "/v1/node/live-restart", nil) })
	}
	time.Sleep(a.between(0, time.Second)) // the faults that follow meet any step
	return []*machine{m, m, pick(a.world, a.machines)}
}

// fault leaves out those that take the write cache of an array, whose loss no node could hide from a guest.
func (a liveAdmin) fault(m *machine) {
	a.inject(pick(a.world, []fault{a.powerLoss, a.powerLoss, a.isolation, a.oneLink, a.bothPaths, a.blackout, a.hungDisk}), m, a.faultTime())
}

// panic has a goroutine of the node panic. If the node cannot restart live, it reboots.
func (m *machine) panic() {
	b := m.up.Load()
	if b == nil {
		return
	}
	m.w.logf("%s panics", m.name)
	b.node.RestartAfterPanic(&panics.Panic{Value: "planted", Place: "the simulation"}, panics.Node)
	m.restart(b)
}

// failFatally is an error after which Go cannot run. The nucleus enters the last image if the records are still good.
func (m *machine) failFatally() {
	b := m.up.Load()
	if b == nil {
		return
	}
	m.w.logf("%s has a fatal error", m.name)
	b.warm.FallBack()
	m.restart(b)
}

func (a liveAdmin) updateLive(m *machine) {
	b := m.up.Load()
	if b != nil && b.node.Update(mediumtest.Image(2, 4096)) == nil {
		_ = a.ask(m, http.MethodPost, "/v1/node/live-restart", nil)
	}
}

// restartEach restarts the nodes while all is well. No VM may be lost or moved.
func (a liveAdmin) restartEach() {
	if a.layout.nodes > 0 {
		a.awaitWhole()
	}
	for _, m := range a.machines {
		m.warmStart.Store(0)
		a.recover()
		running := slices.DeleteFunc(slices.Clone(a.guests), func(g *guest) bool { return len(g.running()) == 0 || a.place(g) != m })
		start, refused := m.restartLive()
		switch {
		case refused != "" && (refused == "quorum" && a.members() == 2 || refused == "settings" && m.stateless()):
		case refused != "":
			a.failf("without a fault, %s has the obstacle %s", m.name, refused)
		case start == nil || len(start.Lost) > 0 || start.Waiting > 0 || start.Kept < len(running):
			a.failf("without a fault, the live restart of %s ends with %+v", m.name, start)
		}
		a.mustWrite(failoverTime, running...)
		if i := slices.IndexFunc(running, func(g *guest) bool { return a.place(g) != m }); i >= 0 {
			a.failf("%s has left %s in a live restart", running[i].name, m.name)
		}
		if a.layout.nodes > 0 {
			a.awaitWhole()
		}
	}
}

// restartLive returns the result of a live restart, or else the kind of its first obstacle.
func (m *machine) restartLive() (start *v1.LiveStart, refused string) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	n := m.api.Node()
	check, err := n.CheckLive(ctx)
	if err == nil && len(check.Obstacles) > 0 {
		m.w.logf("%s cannot restart live: %v", m.name, check.Obstacles)
		return nil, check.Obstacles[0].Kind
	}
	before, _ := n.Get(ctx) // the restart fails without a version
	task, err := n.RestartLive(ctx, before.Version)
	var after v1.Node
	if err == nil {
		after, err = n.AwaitLiveStart(ctx, before.Version, task.ID)
	}
	m.w.logf("the live restart of %s ends: %v", m.name, err)
	return after.LiveStart, ""
}
