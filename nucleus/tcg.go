package nucleus

import (
	"unsafe"

	"ringo/nucleus/reg"
	"ringo/x86"
	"ringo/x86/emulator"
)

// Workarounds for faults of QEMU's emulator (TCG). On real processors and other emulators they cost only a test of
// pollAt and runsGuests. One more is free, and so is always applied: maskPICs comes before initAPIC, since a request
// that LINT0 no longer passes on stays pending.

// pollAt is the address of the local APIC's task-priority register if each
// exit of a guest must be followed by AfterExit's write, pollByMSR if that register is an
// MSR, else 0.
var pollAt uintptr

const pollByMSR = 1

// sparedCPUs is how many of the first CPUs never run guests. It is 1 where
// QEMU emulates several, else 0.
//
// Whenever one of QEMU's processors loads x87 state (FLDENV, FRSTOR, FXRSTOR,
// XRSTOR), it clears a bit in a word of the first processor's flags, and does not
// lock the word (cpu_clear_ignne in target/i386/tcg/sysemu/fpu_helper.c). The
// flags that say whether nested paging is on are in the same word. If the first
// processor enters or leaves a guest in that moment, it may have the old ones
// again: then a guest runs on the host's memory, or the host on a
// guest's. See docs/internals/decisions/0005.
var sparedCPUs uint32

// emulated reports whether QEMU emulates this processor.
func emulated() bool {
	if _, _, ecx, _ := reg.CPUID(x86.CPUIDVersion, 0); ecx&x86.CPUID1ECXHypervisor == 0 {
		return false
	}
	_, ebx, ecx, edx := reg.CPUID(x86.CPUIDHypervisor, 0)
	return emulator.TCG(ebx, ecx, edx)
}

// slowdown is the power of two by which the slices of background threads are longer. In real time, QEMU would
// use one up with the switch to its thread.
var slowdown uint

// noteSpeed sets slowdown, unless the TSC counts instructions.
func noteSpeed() {
	if !emulated() {
		return
	}
	const instructions = 200 // more than lie between the readings
	start := reg.ReadTSC()
	apicWrite(apicTPR, 0) // takes QEMU a microsecond
	if reg.ReadTSC()-start > instructions {
		slowdown = 4
	}
}

// noteAPIC turns AfterExit on where it is needed, once the APIC's registers are there.
func noteAPIC() {
	noteSpeed()
	switch {
	case !emulated():
	case apicPage == 0:
		pollAt = pollByMSR
	default:
		pollAt = apicPage + apicTPR
	}
}

// spareFirstCPU keeps the first of several CPUs free of guests.
func spareFirstCPU() {
	if nCPU.Load() > 1 && emulated() {
		spareCPU0()
	}
}

func spareCPU0() {
	sparedCPUs, firstGuestCPU = 1, 1
	cpus[0].barGuests()
}

// boundReset has the timer of the calling CPU run out soon, for another that is about to
// start. Where an instruction is a tick (-icount), QEMU forgets in a processor's reset how
// much the processor has executed, and takes it for all that it was given: the time until
// the next timer of any device, which can be 55 ms.
func boundReset() {
	if emulated() {
		setHardwareTimer(after(20_000))
	}
}

// AfterExit must follow every exit of a guest. QEMU's VMRUN with a virtual
// interrupt pending sets a bit in the word that says what its processor has to
// look at, without the lock that other threads hold when they set one
// (helper_vmrun). An interrupt that comes in the same moment then stays in the
// APIC's IRR, and nobody looks: a CPU whose timer's was lost has no timer any
// more. A write of the task priority makes QEMU look again; it also ends a pause of
// limitInterrupts until the next interrupt. Nucleus code only.
func AfterExit() {
	switch pollAt {
	case 0:
	case pollByMSR:
		apicWrite(apicTPR, 0)
	default:
		*(*uint32)(unsafe.Pointer(pollAt)) = 0
	}
}
