package nodesim

import (
	"net/netip"
	"time"

	"ringo/storage/block"
)

// A fault begins on a machine, and returns what ends it.
type fault func(*machine) (end func())

// randomFault injects any fault for a short, a middling or a long time.
func (w *world) randomFault(m *machine) {
	lasts := w.faultTime()
	w.inject(pick(w, []fault{
		w.powerLoss, w.powerLoss, w.powerLoss, w.isolation, w.isolation, w.oneLink, w.onePath, w.bothPaths, w.blackout,
		w.arrayRestart, w.hungDisk, w.failingDisk, w.bootWithFailingDisk,
	}), m, lasts)
}

func (w *world) faultTime() time.Duration {
	return pick(w, []time.Duration{w.between(time.Millisecond, 2*time.Second), w.between(2*time.Second, 8*time.Second), w.between(8*time.Second, 40*time.Second)})
}

func (w *world) inject(f fault, m *machine, lasts time.Duration) {
	end := f(m)
	w.background(func() {
		time.Sleep(lasts)
		end()
	})
}

func (w *world) isolation(m *machine) func() {
	end := w.partition(m, w.machines)
	if w.witness == nil {
		return end
	}
	return w.all(m.name+" is cut from the witness", append(w.cutBothWays(m.address, witnessAddress), end))
}

func (w *world) oneLink(m *machine) func()   { return w.partition(m, []*machine{w.another(m)}) }
func (w *world) onePath(m *machine) func()   { return w.pathLoss([]*machine{m}, w.rand.IntN(2)) }
func (w *world) bothPaths(m *machine) func() { return w.pathLoss([]*machine{m}, 0, 1) }

// blackout cuts a machine off from everything, so that its writes arrive late.
func (w *world) blackout(m *machine) func() {
	partition, paths := w.isolation(m), w.bothPaths(m)
	return func() {
		partition()
		paths()
	}
}

// all ends several faults.
func (w *world) all(what string, ends []func()) func() {
	w.logf("%s", what)
	return func() {
		w.logf("over: %s", what)
		for _, end := range ends {
			end()
		}
	}
}

func (w *world) cutBothWays(a, b netip.Addr) []func() {
	return []func(){w.net.Cut(a.String(), b.String()), w.net.Cut(b.String(), a.String())}
}

func (w *world) powerLoss(m *machine) func() {
	w.background(m.cutPower) // it waits for a boot that is under way
	return func() {
		time.Sleep(time.Second)
		m.start()
	}
}

// partition cuts a machine from others, now and then in one direction only.
func (w *world) partition(m *machine, from []*machine) func() {
	var ends []func()
	what, oneWay := m.name+" is cut from", w.rand.IntN(4) == 0
	for _, other := range from {
		what += " " + other.name
		if oneWay {
			ends = append(ends, w.net.Cut(m.address.String(), other.address.String()))
		} else {
			ends = append(ends, w.cutBothWays(m.address, other.address)...)
		}
	}
	return w.all(what, ends)
}

// pathLoss cuts machines from fabrics of the SAN.
func (w *world) pathLoss(machines []*machine, fabrics ...int) func() {
	var ends []func()
	what := "one path is lost:"
	if len(fabrics) == 2 {
		what = "both paths are lost:"
	}
	for _, m := range machines {
		what += " " + m.name
		for _, fabric := range fabrics {
			for target := range w.targets {
				ends = append(ends, w.cutBothWays(m.address, portal(fabric, target))...)
			}
		}
	}
	return w.all(what, ends)
}

func (w *world) arrayRestart(*machine) func() {
	w.logf("the arrays restart")
	end := w.pathLoss(w.machines, 0, 1)
	for _, target := range w.targets {
		target.Restart()
	}
	return end
}

func (w *world) hungDisk(m *machine) func() {
	return w.all("a disk of "+m.name+" hangs", []func(){pick(w, m.disks).hang()})
}

// hungLog hangs the disk of the cluster's log.
func (w *world) hungLog(m *machine) func() {
	return w.all("the pool's disk of "+m.name+" hangs", []func(){m.disks[0].hang()})
}

// failingDisk fails some reads or writes of a disk.
func (w *world) failingDisk(m *machine) func() {
	d, chance, reads := pick(w, m.disks), pick(w, []float64{0.1, 0.5, 1}), w.rand.IntN(2) == 0
	return w.diskErrors(m, d, func(r *block.Request) float64 {
		if (r.Op == block.Read) != reads {
			return 0
		}
		return chance
	})
}

// bootWithFailingDisk resets a machine. While it boots, long reads of a disk fail, and after a
// number of short ones all do.
func (w *world) bootWithFailingDisk(m *machine) func() {
	good := w.rand.IntN(40)
	end := w.diskErrors(m, pick(w, m.disks), func(r *block.Request) float64 {
		if r.Op != block.Read || m.up.Load() != nil {
			return 0
		}
		good--
		if good < 0 || r.Length > 4096 {
			return 1
		}
		return 0
	})
	w.background(func() {
		m.cutPower()
		m.start()
	})
	return end
}

// diskErrors has a disk fail. The machine is restarted afterwards if it has booted meanwhile: only
// then does it try to open its pool and settings.
func (w *world) diskErrors(m *machine, d *disk, chance func(*block.Request) float64) func() {
	before := m.up.Load()
	d.fail(chance)
	return w.all("a disk of "+m.name+" fails", []func(){func() {
		d.fail(nil)
		m.power <- struct{}{} // a boot that is under way ends first
		b := m.up.Load()
		<-m.power
		if b != nil && b != before {
			m.restart(b)
		}
	}})
}
