package nucleus

import (
	"fmt"
	"syscall"
	"unsafe" // also for go:linkname

	"ringo/nucleus/reg"
)

// Enter lets the guest run until its run function returns VerdictExit. The
// calling goroutine is locked to its thread.
//
// The first call is the quick form: it keeps the P, and returns after quickTurns at the latest. A guest that needs no
// Go in that time, or halts, gets the patient form, which releases the P to other goroutines at once. Leaving that to
// sysmon would keep them waiting for 20 us to 10 ms.
func (g *Guest) Enter() error {
	for {
		e := syscall.Errno(-callQuick(uintptr(unsafe.Pointer(g))))
		if e == syscall.EAGAIN {
			e = syscall.Errno(-patientEnter(uintptr(unsafe.Pointer(g))))
		}
		switch e {
		case 0:
			return nil
		case syscall.EINTR: // the monitor had a turn, or interrupts are to be served
			g.serveSoftirqs()
		default:
			return fmt.Errorf("enter guest: %w", e)
		}
	}
}

// ExpectCompletion says that the guest's last exit has begun a request that an interrupt will complete. The owner
// calls it outside Enter.
func (g *Guest) ExpectCompletion() {
	if cpus[g.cpu.Load()].haltsEarly(g, reg.ReadTSC()) {
		g.halts = 1
		g.endQuickEntries()
	}
}

// Intervals of EnterPolling. Where guests share a CPU they wait for whole slices anyway.
const pollMicros, sharedPollMicros = 100, 500

// EnterPolling enters the guest like Enter, and calls poll at intervals until that returns false. If the quick entry
// ends first, it calls poll for the last time. So nothing is left unpolled while the guest waits.
func (g *Guest) EnterPolling(poll func(last bool) (more bool)) error {
	for more := true; more; {
		interval := uint64(pollMicros)
		if cpus[g.cpu.Load()].guestCount.Load() != 0 {
			interval = sharedPollMicros
		}
		g.pollAt = reg.ReadTSC() + interval*ticksPerUs
		e := syscall.Errno(-callQuick(g.addr()))
		for ; e == syscall.EINTR; e = syscall.Errno(-callQuick(g.addr())) {
			g.serveSoftirqs()
		}
		g.pollAt = 0
		more = poll(e != syscall.ETIME) && e == syscall.ETIME
		if e == syscall.EAGAIN {
			e = syscall.Errno(-patientEnter(g.addr()))
		}
		switch e {
		case 0:
			return nil
		case syscall.EINTR:
			g.serveSoftirqs()
		}
	}
	return g.Enter()
}

// callQuick calls quickEnter without telling the Go scheduler.
//
//go:noescape
func callQuick(guest uintptr) uint64

// callEnter makes the system call of the patient form.
//
//go:noescape
func callEnter(guest uintptr) uint64

// patientEnter makes it as the runtime makes those that block.
//
//go:nosplit
func patientEnter(g uintptr) int64 {
	entersyscallblock()
	r := callEnter(g)
	exitsyscall()
	return int64(r)
}

//go:linkname entersyscallblock runtime.entersyscallblock
func entersyscallblock()

//go:linkname exitsyscall runtime.exitsyscall
func exitsyscall()
