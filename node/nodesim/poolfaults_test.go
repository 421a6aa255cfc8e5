package nodesim

import (
	"net/netip"
	"slices"
	"time"

	"ringo/storage/block"
)

// randomPoolFault injects a fault of the pool's storage or sites, or any other.
func (w *world) randomPoolFault(m *machine) {
	if w.rand.IntN(5) < 3 {
		w.randomFault(m)
		return
	}
	faults := []fault{w.arrayOff, w.arrayLosesCache}
	if w.layout.kind == ownDisks {
		faults = []fault{w.hungPoolDisk, w.failingPoolDisk, w.powerLoss}
	}
	if w.nas != nil {
		faults = append(faults, w.nasWithdraws, w.nasStalls)
	}
	if w.layout.roundTrip > 0 {
		faults = append(faults, w.siteLoss, w.siteCut)
	}
	if w.witness != nil {
		faults = append(faults, w.witnessOff)
	}
	w.inject(pick(w, faults), m, w.faultTime())
}

func (w *world) hungPoolDisk(m *machine) func() {
	return w.all("the cluster pool's disk of "+m.name+" hangs", []func(){m.disks[2].hang()})
}

func (w *world) failingPoolDisk(m *machine) func() {
	chance := pick(w, []float64{0.1, 1})
	return w.diskErrors(m, m.disks[2], func(*block.Request) float64 { return chance })
}

func (w *world) witnessOff(*machine) func() {
	w.witness.stop()
	return w.all("the witness is off", []func(){w.witness.start})
}

// arrayLosesCache restarts one array or the NAS so quickly that no leg is dropped.
func (w *world) arrayLosesCache(*machine) func() {
	w.turnOff(w.rand.IntN(w.layout.copies()))()
	return func() {}
}

func (w *world) arrayOff(*machine) func() { return w.turnOff(w.rand.IntN(w.layout.copies())) }

// turnOff takes the power from an array of the pool.
func (w *world) turnOff(array int) func() {
	var ends []func()
	for _, m := range w.machines {
		for fabric := range 2 {
			ends = append(ends, w.cutBothWays(m.address, portal(fabric, firstPoolArray+array))...)
		}
	}
	w.targets[firstPoolArray+array].Restart()
	if w.nas != nil && array == 0 {
		w.nas.Stop()
		ends = append(ends, w.nas.Start)
	}
	return w.all("the array "+siteNames[array]+" is off", ends)
}

// siteLoss takes the power from a machine's site.
func (w *world) siteLoss(m *machine) func() {
	site := w.net.sites[m.address]
	var ends []func()
	if array := slices.Index(siteNames[:2], site); array >= 0 {
		ends = append(ends, w.turnOff(array))
	}
	for _, o := range w.machines {
		if w.net.sites[o.address] == site {
			ends = append(ends, w.powerLoss(o))
		}
	}
	time.Sleep(time.Microsecond) // until they are off
	return w.all("the site "+site+" is lost", ends)
}

// siteCut cuts the link between the two sites with arrays. Both still reach the third.
func (w *world) siteCut(*machine) func() {
	var ends []func()
	for _, east := range w.inSite(siteNames[0]) {
		for _, west := range w.inSite(siteNames[1]) {
			ends = append(ends, w.cutBothWays(east, west)...)
		}
	}
	return w.all("the link between the sites is cut", ends)
}

func (w *world) inSite(site string) (all []netip.Addr) {
	for address, in := range w.net.sites {
		if in == site {
			all = append(all, address)
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return all
}
