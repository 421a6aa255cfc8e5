package nodesim

import (
	"net/http"
	"time"

	"ringo/api/v1"
	"ringo/hv"
)

// slowCopy is the bandwidth of a slow live migration, in bytes per second.
const slowCopy = 4 << 10

// migrateSlowly moves the VM with the qcow2 image, without a fault, while the image still grows.
func (a *admin) migrateSlowly() {
	from := a.place(a.image)
	if err := a.ask(from, http.MethodPost, "/v1/vms/"+imageVM+"/move", v1.Move{To: a.another(from).name, Limit: slowCopy}); err != nil {
		a.failf("without a fault: %v", err)
	}
}

// disturbSwitchover migrates a VM, with faults in the milliseconds between the freeze and the
// commit and another one some seconds later. Faults at random times seldom hit that window.
func (a *admin) disturbSwitchover() {
	g := pick(a.world, a.movable())
	all := g.running()
	if len(all) == 0 {
		return
	}
	source := all[0]
	target := a.another(source.on)
	a.background(func() { _ = a.ask(source.on, http.MethodPost, "/v1/vms/"+g.name+"/move", v1.Move{To: target.name}) })
	for end := time.Now().Add(time.Second); source.vm.Status().State == hv.StateRunning; time.Sleep(latency / 4) {
		if time.Now().After(end) {
			return
		}
	}
	time.Sleep(a.between(0, 4*latency))
	either := []*machine{source.on, target}
	if a.rand.IntN(3) > 0 {
		a.resetConnections(source.on, target)
	}
	lasts := a.between(2*time.Second, 12*time.Second)
	a.inject(pick(a.world, []fault{a.hungLog, a.hungLog, a.powerLoss, a.isolation, a.bothPaths}), pick(a.world, either), lasts)
	time.Sleep(a.between(0, 4*time.Second))
	a.inject(pick(a.world, []fault{a.powerLoss, a.isolation}), pick(a.world, either), a.between(2*time.Second, 20*time.Second))
	a.work.Wait()
	time.Sleep(5 * time.Second)
}
