package nucleus

import (
	"sync/atomic"

	"ringo/x86/cper"
)

// HardwareError is an error reported by a machine-check bank, the chipset or the firmware.
type HardwareError struct {
	Platform  PlatformError // what the chip set says; then there is no bank
	Firmware  cper.Error    // what the firmware says, if Platform is errorFirmware
	CPU, Bank uint32
	Status    uint64
	Frame     phys // address of the memory frame that is bad, 0 if it is not known
	Old       bool // it was there at the start already
	hit       mcHit
}

// errorLog keeps the last errors until Go code takes them. Machine checks write
// it, in any context and on several CPUs at once: who has a number has its place.
var errorLog struct {
	next  atomic.Uint32
	ready [32]atomic.Uint32 // number + 1 of the error in the place
	last  [32]HardwareError
}

func noteError(e *HardwareError) {
	n := errorLog.next.Add(1) - 1
	i := n % uint32(len(errorLog.last))
	errorLog.ready[i].Store(0)
	errorLog.last[i] = *e
	errorLog.ready[i].Store(n + 1)
}

// print reports an error at once: the machine may not live to log it.
func (e *HardwareError) print() {
	if e.Platform != 0 {
		earlyPrint("\nnucleus: ")
		if e.Platform == errorFirmware {
			var l cper.Line
			e.Firmware.Describe(&l)
			earlyPrint(lineText(&l))
		} else {
			earlyPrint(platformErrors[e.Platform])
		}
		earlyPrint("\n")
		return
	}
	earlyPrint("\nmachine check: CPU ")
	earlyDec(uint64(e.CPU))
	earlyPrint(", bank ")
	earlyDec(uint64(e.Bank))
	earlyPrint(", status ")
	earlyHex(e.Status)
	if e.Frame != 0 {
		earlyPrint(", memory at ")
		earlyHex(uint64(e.Frame))
	}
	earlyPrint("\n")
}
