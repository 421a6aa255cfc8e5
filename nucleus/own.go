package nucleus

import (
	"syscall"
	"unsafe"

	"ringo/x86/posted"
)

// Calls of our own, by which Go code reaches the nucleus.
const (
	ownCalls = 0x10000 + iota
	callGuestEnter
	callGuestKick
	callNotify
	callAllocBlock
	callFreeBlock
	callEachCPU
	callBindISA
	callUnmaskIRQ
	callMapMMIO
	callNewAlarm
	callSetAlarm
	callFreeAlarm
	callPowerOff
	callReboot
	callSomeCPUs
	callBindMSI
	callFreeIRQ
	callBindSoftirq
	callAskCPUs
	callRestartWarm
	callRestartInto
	callFallBack
	callSweepMarks
)

func ownCall(t *Thread, n uint64) *Thread {
	a0, a1 := t.Regs.RDI, t.Regs.RSI
	var v uint64
	switch n {
	case callGuestEnter:
		return enterGuest(t, (*Guest)(unsafe.Pointer(uintptr(a0))))
	case callGuestKick:
		(*Guest)(unsafe.Pointer(uintptr(a0))).Wake()
	case callNotify:
		if Notify((*posted.Descriptor)(unsafe.Pointer(uintptr(a0)))) {
			v = 1
		}
	case callAllocBlock:
		v = uint64(allocBelow(uint(a0), phys(a1)))
	case callFreeBlock:
		freeBlock(phys(a0), uint(a1))
	case callEachCPU:
		callAll()
	case callSomeCPUs:
		callSome(uint32(a0), uint32(a1))
	case callBindISA:
		v = bindISA(a0, a1, t.Regs.RDX)
	case callUnmaskIRQ:
		v = unmaskIRQ(a0, a1 != 0)
	case callMapMMIO:
		v = uint64(mapApart(phys(a0), uintptr(a1), t.Regs.RDX))
	case callNewAlarm:
		v = newAlarm(a0)
	case callSetAlarm:
		v = setAlarm(a0, a1)
	case callFreeAlarm:
		v = freeAlarm(a0)
	case callPowerOff:
		powerOff()
	case callReboot:
		reboot()
	case callBindMSI:
		v = bindMSI(a0, a1)
	case callFreeIRQ:
		v = freeIRQ(a0)
	case callBindSoftirq:
		v = bindSoftirq(a0, a1)
	case callAskCPUs:
		askCPUs()
	case callRestartWarm:
		restartWarm(phys(bootInfo.hand.ReservedPhys))
	case callRestartInto:
		restartInto()
	case callFallBack:
		fallBack()
	case callSweepMarks:
		sweepMarks(phys(a0))
	default:
		v = errno(syscall.ENOSYS)
	}
	return t.ret(v)
}
