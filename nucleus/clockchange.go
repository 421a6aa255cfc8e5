package nucleus

import "ringo/nucleus/reg"

// The change from the TSC to another clock while Ringo runs. All CPUs meet in the nucleus,
// so that nobody reads the time meanwhile, and the clock goes on where it was.

var clockChange struct {
	cpus rendezvous
	done bool // there is another clock
}

// changeClock runs on every CPU at once.
func changeClock() {
	c, m := thisCPU(), &clockChange
	if m.cpus.join() {
		if m.done = leaveTSC(); m.done {
			detourVDSO()
			restartReaders()
		}
		m.cpus.release()
	}
	reg.CPUID(0, 0) // no CPU goes on with the text as it was
	if m.done {
		c.counterSet() // the deadline timer counts by the TSC
	}
}

// detourVDSO has the vDSO's function, which reads the TSC, begin with a jump to one that
// makes a system call. The runtime keeps the function's address.
func detourVDSO() {
	const jump = 0xe9
	from, to := vdsoEntry(), clockCallEntry()
	at := physPtr(phys(bootInfo.hand.ImagePhys + uint64(from) - bootInfo.hand.ImageVirt))
	store8(at, jump)
	distance := uint32(to - from - 5)
	for i := uintptr(0); i < 4; i++ {
		store8(at+1+i, uint8(distance>>(8*i)))
	}
}

// restartReaders has threads that were interrupted on their way to an RDTSC begin the
// function anew, which does no harm there.
func restartReaders() {
	for id := uint32(1); id <= threadTop; id++ {
		t := threadAt(id)
		if t.frame != frameTrap {
			continue
		}
		for _, f := range [...]uintptr{vdsoEntry(), readTSCEntry()} {
			if beforeRDTSC(f, uintptr(t.Regs.RIP)) {
				t.Regs.RIP = uint64(f)
			}
		}
	}
}

// beforeRDTSC reports whether a processor at pc has begun the function at f and not executed its RDTSC
// yet.
func beforeRDTSC(f, pc uintptr) bool {
	const most, rdtsc = 64, 0x310f
	if pc < f || pc >= f+most {
		return false
	}
	for p := f; p < pc; p++ {
		if uint16(load8(p))|uint16(load8(p+1))<<8 == rdtsc {
			return false
		}
	}
	return true
}
