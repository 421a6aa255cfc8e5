package nodesim

import (
	"net/http"
	"net/netip"
	"slices"
	"time"

	v1 "ringo/api/v1"
	"ringo/hv"
)

// slowCopy is the bandwidth of a slow live migration, in bytes per second.
const slowCopy = 4 << 10

// migrateSlowly moves the VM with the qcow2 image, without a fault, while the image still grows.
func (a *admin) migrateSlowly() {
	from := a.place(a.image)
	if err := a.ask(from, http.MethodPost, "/v1/vms/"+a.image.name+"/move", v1.Move{To: a.another(from).name, Limit: slowCopy}); err != nil {
		a.failf("without a fault: %v", err)
	}
}

// disturbSwitchover migrates a VM, with faults in the milliseconds between the freeze and the
// commit and another one soon after. Faults at random times seldom hit that window.
func (a *admin) disturbSwitchover() {
	g := pick(a.world, a.movable())
	all := g.running()
	if len(all) == 0 {
		return
	}
	source := all[0]
	target := a.emptiest(source.on)
	a.background(func() { _ = a.ask(source.on, http.MethodPost, "/v1/vms/"+g.name+"/move", v1.Move{To: target.name}) })
	if !soon(func() bool { return source.vm.Status().State != hv.StateRunning }) {
		return
	}
	// The faults begin while one of the target's answers is on its way, or during the commit.
	from, to := source.on.address.String(), netip.AddrPortFrom(target.address, apiPort).String()
	for range a.rand.IntN(4) {
		before := a.net.Replies(from, to)
		soon(func() bool { return a.net.Replies(from, to) > before })
	}
	if a.rand.IntN(4) == 0 {
		time.Sleep(a.between(0, 5*latency))
	}
	if a.rand.IntN(3) > 0 {
		a.logf("the connection of the migration is reset")
		a.net.Reset(from, to)
	}
	first, second := target, source.on
	if a.rand.IntN(4) == 0 {
		first, second = second, first
	}
	// Most outlast one lease but not two, so that the cluster decides just as they end.
	lasts := pick(a.world, []time.Duration{a.between(3*time.Second, 7*time.Second), a.between(3*time.Second, 7*time.Second), a.between(time.Second, 16*time.Second)})
	a.inject(pick(a.world, []fault{a.hungLog, a.hungLog, a.powerLoss, a.isolation, a.bothPaths}), first, lasts)
	time.Sleep(a.between(0, pick(a.world, []time.Duration{time.Second / 2, 5 * time.Second})))
	a.inject(pick(a.world, []fault{a.powerLoss, a.isolation}), second, a.between(2*time.Second, 10*time.Second))
	a.work.Wait()
	time.Sleep(5 * time.Second)
}

// emptiest is the other machine that runs the fewest protected VMs, which a failover would
// choose too.
func (a *admin) emptiest(except *machine) *machine {
	load := map[*machine]int{except: len(a.guests)}
	for _, g := range a.movable() {
		for _, i := range g.running() {
			load[i.on]++
		}
	}
	return slices.MinFunc(a.machines, func(x, y *machine) int { return load[x] - load[y] })
}

// soon waits a moment for a condition, and reports whether it holds.
func soon(condition func() bool) bool {
	for end := time.Now().Add(100 * latency); !condition() && time.Now().Before(end); {
		time.Sleep(latency / 4)
	}
	return condition()
}
