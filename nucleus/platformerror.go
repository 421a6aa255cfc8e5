package nucleus

import (
	"sync/atomic"

	"ringo/nucleus/reg"
)

// An NMI may be the chip set's word for an error outside of the processors. Port 61H says
// which (Intel's data sheets of chip sets, "NMI Status and Control Register").
const (
	nmiSERR    = 1 << 7
	nmiIOCHK   = 1 << 6
	nmiControl = 0x0f // of the port, to be kept
	nmiNoSERR  = 1 << 2
	nmiNoIOCHK = 1 << 3
)

// PlatformError is an error that the chip set reports, or 0.
type PlatformError uint8

const (
	errorSERR PlatformError = 1 + iota
	errorIOCHK
	errorNoReason
	errorFirmware // HardwareError.Firmware has it
)

var platformErrors = [...]string{
	errorSERR:     "PCI system error (SERR#): a device or a slot has failed, and data may be wrong; see the log of the machine's management controller",
	errorIOCHK:    "I/O channel check (IOCHK#): a device has failed, or somebody has pressed the NMI button; see the log of the machine's management controller",
	errorNoReason: "NMI without a reason at port 61H: the management controller or the firmware has sent it, which may have found an error that Ringo is not told of; see the log of the management controller",
}

// platformError returns the port's value, and the value that clears it. The chip set does not report
// that kind any more then.
func platformError(port uint8) (what PlatformError, after uint8) {
	after = port & nmiControl
	switch {
	case port == 0xff: // there is no such port
	case port&nmiSERR != 0:
		return errorSERR, after | nmiNoSERR
	case port&nmiIOCHK != 0:
		return errorIOCHK, after | nmiNoIOCHK
	}
	return errorNoReason, after
}

// platformTold has a bit for each error that Go has not taken yet. The same one again is no
// news till then: a line that stays active would fill the log, and print forever.
var platformTold atomic.Uint32

// takePlatformError reports what an NMI is about, by the firmware's word or the chip set's.
// No CPU but the first one has them from outside (initAPIC).
func takePlatformError() {
	told := readNMISources()
	what, after := platformError(reg.In8(portGate))
	if what != errorNoReason {
		reg.Out8(portGate, after)
	} else if told {
		return
	}
	what.tell()
}

func (what PlatformError) tell() {
	if bit := uint32(1) << what; platformTold.Or(bit)&bit != 0 {
		return
	}
	e := &HardwareError{CPU: thisCPU().number, Platform: what}
	noteError(e)
	e.print()
}

// admitPlatformErrors is for who takes them: from here on each is news again.
func admitPlatformErrors() {
	told := platformTold.Swap(0)
	if told&(1<<errorSERR|1<<errorIOCHK) != 0 {
		reg.Out8(portGate, admitted(told, reg.In8(portGate)))
	}
}

// admitted returns what has to be written to the port for that.
func admitted(told uint32, port uint8) uint8 {
	port &= nmiControl
	if told&(1<<errorSERR) != 0 {
		port &^= nmiNoSERR
	}
	if told&(1<<errorIOCHK) != 0 {
		port &^= nmiNoIOCHK
	}
	return port
}
