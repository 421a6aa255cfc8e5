package nucleus

// Hybrid processors. Work goes to an idle performance core first, then to an efficiency core, and last
// to the second thread of a busy performance core. A guest that keeps one of the slower CPUs busy
// moves when a performance core is idle.

// cores has the first thread of each core, by the core's type.
var cores struct {
	hybrid                  bool
	performance, efficiency cpuSet
}

// slowSliceMicros is how often a guest on a slow CPU looks for an idle performance core.
const slowSliceMicros = 10_000

// SetEfficiencyCores names the CPUs that are threads of efficiency cores.
func SetEfficiencyCores(is []bool) {
	bits := threadBits()
	for i, efficient := range is {
		n := uint32(i)
		c, set := &cpus[n], &cores.performance
		sibling := onUsedCore(c.apicID, bits, n)
		if efficient {
			set = &cores.efficiency
		}
		if !sibling {
			set[n/64].Or(1 << (n % 64))
		}
		if efficient || sibling {
			c.slow = 1
		}
	}
	cores.hybrid = true
}

// takeIdleCore claims an idle CPU that is the first thread of a core, and of a performance core if possible.
func takeIdleCore(except *cpuSet) (uint32, bool) {
	if n, ok := takeIdleOf(&cores.performance, except); ok {
		return n, true
	}
	return takeIdleOf(&cores.efficiency, except)
}

// promote queues g, whose turn on the slow CPU c has ended, on an idle performance core. It reports
// false if there is none.
func (c *CPU) promote(g *Guest) bool {
	n, ok := takeIdleOf(&cores.performance, &guestFree)
	if !ok {
		return false
	}
	to := &cpus[n]
	g.state.Store(guestRunnable)
	g.expected = 1
	to.lock.lock()
	to.pushGuest(g)
	to.lock.unlock()
	poke(to, c)
	return true
}
