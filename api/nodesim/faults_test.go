package nodesim

import (
	"net/netip"
	"time"

	"ringo/storage/block"
)

// fault begins a random fault that concerns a machine, and ends it after a random time.
func (w *world) fault(m *machine) {
	lasts := pick(w, []time.Duration{w.between(time.Millisecond, 2*time.Second), w.between(2*time.Second, 8*time.Second), w.between(8*time.Second, 40*time.Second)})
	var end func()
	switch w.rand.IntN(12) {
	case 0, 1, 2:
		end = w.powerLoss(m)
	case 3, 4:
		end = w.partition(m, w.machines)
	case 5:
		end = w.partition(m, []*machine{pick(w, w.machines)})
	case 6:
		end = w.pathLoss([]*machine{m}, w.rand.IntN(2))
	case 7:
		end = w.pathLoss([]*machine{m}, 0, 1)
	case 8:
		end = w.arrayRestart()
	case 9:
		end = w.hungDisk(m)
	case 10:
		end = w.failingDisk(m)
	case 11: // it is cut off from everything, so its writes arrive late
		partition, paths := w.partition(m, w.machines), w.pathLoss([]*machine{m}, 0, 1)
		end = func() { partition(); paths() }
	}
	w.background(func() {
		time.Sleep(lasts)
		end()
	})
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
	return []func(){w.net.cut(a, b), w.net.cut(b, a)}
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
		if what += " " + other.name; oneWay {
			ends = append(ends, w.net.cut(m.address, other.address))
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

func (w *world) arrayRestart() func() {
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

// failingDisk fails some reads or writes of a disk. The machine is restarted afterwards if it
// could not open its pool or settings meanwhile: it tries that only when it boots.
func (w *world) failingDisk(m *machine) func() {
	d, chance, reads := pick(w, m.disks), pick(w, []float64{0.1, 0.5, 1}), w.rand.IntN(2) == 0
	before := m.up.Load()
	d.fail(func(r *block.Request) float64 {
		if (r.Op == block.Read) != reads {
			return 0
		}
		return chance
	})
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
