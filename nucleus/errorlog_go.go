package nucleus

import (
	"fmt"

	"ringo/x86/cper"
)

// errorsTaken is the number of the next error for TakeErrors, which has one caller.
var errorsTaken uint32

// TakeErrors polls every CPU for hardware errors, and returns those since the last call, at most the
// last 32. One goroutine calls it.
func TakeErrors() []HardwareError {
	OnEachCPU(PollErrors)
	admitPlatformErrors()
	return newErrors()
}

func newErrors() (all []HardwareError) {
	end := errorLog.next.Load()
	size := uint32(len(errorLog.last))
	if end-errorsTaken > size {
		errorsTaken = end - size
	}
	for ; errorsTaken != end; errorsTaken++ {
		i := errorsTaken % size
		e := errorLog.last[i]
		if errorLog.ready[i].Load() == errorsTaken+1 {
			all = append(all, e)
		}
	}
	return all
}

// Corrected reports whether nothing was lost.
func (e HardwareError) Corrected() bool {
	if e.Platform == errorFirmware {
		return e.Firmware.Severity > cper.Fatal
	}
	return e.Platform == 0 && e.Status&mcUncorrect == 0 && e.hit == hitNobody
}

// MayBeButton reports whether the error is an NMI such as the NMI button raises.
func (e HardwareError) MayBeButton() bool {
	return e.Platform == errorIOCHK || e.Platform == errorNoReason
}

func (e HardwareError) String() string {
	var s string
	switch e.Platform {
	case 0:
		kind := "uncorrected"
		if e.Corrected() {
			kind = "corrected"
		}
		s = fmt.Sprintf("%s hardware error: CPU %d, bank %d, status %#016x", kind, e.CPU, e.Bank, e.Status)
	case errorFirmware:
		s = e.Firmware.String()
	default:
		return platformErrors[e.Platform]
	}
	if e.Old {
		return s + ", from before the start"
	}
	if e.Frame != 0 && !e.Corrected() {
		s += fmt.Sprintf("; the memory at %#x is not used again", uint64(e.Frame))
	}
	return s
}
