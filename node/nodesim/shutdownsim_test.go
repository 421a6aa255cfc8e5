package nodesim

import (
	"net/http"
	"time"

	"ringo/api/v1"
)

// shutDownCluster shuts a whole cluster down amid an action and faults, and turns the machines on again one
// after the other. Each HA VM that was on must write again without being started.
func (a *poolAdmin) shutDownCluster() {
	const within = 30 * time.Second
	through, faults := pick(a.world, a.machines), a.rand.IntN(3)
	offs := map[*machine]int64{}
	for _, m := range a.machines {
		offs[m] = int64(m.hardware.PowerOffs.Load())
	}
	if a.rand.IntN(2) == 0 {
		g, move := pick(a.world, a.movable()), v1.Move{To: pick(a.world, a.machines).name, Limit: pick(a.world, []uint64{0, slowCopy})}
		at := a.place(g)
		a.background(func() { _ = a.ask(at, http.MethodPost, "/v1/vms/"+g.name+"/move", move) })
		time.Sleep(a.between(0, 40*time.Millisecond))
	}
	if err := a.ask(through, http.MethodPost, "/v1/cluster/shutdown", v1.Shutdown{Within: int(within / time.Second)}); err != nil {
		a.failf("without a fault: %v", err)
		return
	}
	end := time.Now().Add(within)
	for range faults {
		time.Sleep(a.between(0, time.Second))
		a.inject(pick(a.world, []fault{a.isolation, a.oneLink, a.bothPaths, a.hungDisk}), pick(a.world, a.machines), a.faultTime())
	}
	for ; time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		for _, m := range a.machines {
			if int64(m.hardware.PowerOffs.Load()) > offs[m] {
				m.cutPower()
			}
		}
	}
	for _, m := range a.machines {
		if faults == 0 && int64(m.hardware.PowerOffs.Load()) == offs[m] {
			a.failf("%s is still on %v after the shutdown began", m.name, within)
		}
		m.cutPower()
	}
	a.work.Wait()
	for _, i := range a.rand.Perm(len(a.machines)) {
		time.Sleep(a.between(time.Second, 20*time.Second))
		a.machines[i].start()
	}
	a.mustWrite(recoveryTime, a.movable()...)
}
