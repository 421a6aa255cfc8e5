package nucleus

import (
	"ringo/nucleus/reg"
	"ringo/x86"
)

// Boot trace: with the option report the nucleus prints each boot step on the serial port before
// it begins, so the last line names the step in which a boot hung. Go prints the hardware
// inventory later; only what can go wrong before Go runs is printed here.

// tellMachine prints the processor's signature and the firmware's memory map.
func tellMachine() {
	if !options.report {
		return
	}
	earlyPrint("Ringo begins on the processor ")
	eax, _, _, _ := reg.CPUID(x86.CPUIDVersion, 0)
	earlyHex(uint64(eax))
	earlyPrint("\n")
	for i := 0; i < bootInfo.nRanges; i++ {
		r := &bootInfo.ranges[i]
		earlyPrint("  memory from ")
		earlyHex(uint64(r.from))
		earlyPrint(" to ")
		earlyHex(uint64(r.to))
		earlyPrint(", kind ")
		earlyDec(uint64(r.kind))
		earlyPrint("\n")
	}
}

// tell prints the name of the boot step that begins.
func tell(step string) {
	if options.report {
		earlyPrint("  ")
		earlyPrint(step)
		earlyPrint("\n")
	}
}
