package nucleus

import (
	"math/bits"
	"unsafe"

	"ringo/nucleus/reg"
	"ringo/x86"
)

// The host's local APIC, through MSRs where the processor has x2APIC, else
// through its page (SDM volume 3A chapter 11 "Advanced Programmable Interrupt
// Controller (APIC)").

// Register offsets in the xAPIC page; the x2APIC MSR is 800H + offset/16.
const (
	apicID       = 0x20
	apicTPR      = 0x80 // Linux: APIC_TASKPRI
	apicEOI      = 0xB0
	apicSVR      = 0xF0 // Linux: APIC_SPIV
	apicISR      = 0x100
	apicIRR      = 0x200
	apicICR      = 0x300
	apicICRHigh  = 0x310 // Linux: APIC_ICR2
	apicLVTTimer = 0x320 // Linux: APIC_LVTT
	apicLVTPerf  = 0x340 // Linux: APIC_LVTPC
	apicLVT0     = 0x350
	apicLVT1     = 0x360
	apicLVTError = 0x370 // Linux: APIC_LVTERR
	apicInitial  = 0x380 // Linux: APIC_TMICT
	apicCurrent  = 0x390 // Linux: APIC_TMCCT
	apicDivide   = 0x3E0 // Linux: APIC_TDCR

	lvtMasked      = 1 << 16 // Linux: APIC_LVT_MASKED
	lvtTSCDeadline = 2 << 17 // Linux: APIC_LVT_TIMER_TSCDEADLINE
	lvtNMI         = 4 << 8  // Linux: APIC_DM_NMI

	// apicEveryone is the destination of all, in an xAPIC.
	apicEveryone = 0xFF // Linux: APIC_ALL_CPUS

	icrINIT    = 5 << 8  // Linux: APIC_DM_INIT
	icrStartup = 6 << 8  // Linux: APIC_DM_STARTUP
	icrNMI     = 4 << 8  // Linux: APIC_DM_NMI
	icrBusy    = 1 << 12 // Linux: APIC_ICR_BUSY
	icrAssert  = 1 << 14 // Linux: APIC_INT_ASSERT
)

var (
	apicPage    uintptr // 0 in x2APIC mode
	apicMul     uint64  // APIC timer ticks per TSC tick, times 2^32
	tscDeadline bool
)

func apicRead(off uint32) uint32 {
	if apicPage == 0 {
		return uint32(reg.ReadMSR(x86.MSRx2APICBase + off>>4))
	}
	return reg.Load32(unsafe.Pointer(apicPage + uintptr(off)))
}

func apicWrite(off, v uint32) {
	if apicPage == 0 {
		reg.WriteMSR(x86.MSRx2APICBase+off>>4, uint64(v))
		return
	}
	reg.Store32(unsafe.Pointer(apicPage+uintptr(off)), v)
}

// Bits of IA32_APIC_BASE.
const (
	apicX2Mode  = 1 << 10 // Linux: X2APIC_ENABLE
	apicEnabled = 1 << 11 // Linux: XAPIC_ENABLE
)

// initAPIC enables the local APIC of the calling CPU, in the mode of the first one's.
func initAPIC(c *CPU) {
	base := reg.ReadMSR(x86.MSRAPICBase)
	if c.number == 0 && !chooseX2APIC(base) {
		apicPage = mapMMIO(phys(base&pteAddr), pageSize)
	}
	if apicPage == 0 {
		reg.WriteMSR(x86.MSRAPICBase, base|apicEnabled) // x2APIC mode is entered from xAPIC mode
		reg.WriteMSR(x86.MSRAPICBase, base|apicEnabled|apicX2Mode)
	} else {
		leaveX2APIC(base)
		reg.WriteMSR(x86.MSRAPICBase, base&^apicX2Mode|apicEnabled)
	}
	noteAPIC()
	tscDeadline = c.useDeadline()
	c.apicID = apicRead(apicID)
	if apicPage != 0 {
		c.apicID >>= 24
	}
	apicWrite(apicSVR, 1<<8|vectorSpurious)
	admitInterrupts()
	apicWrite(apicLVT0, lvtMasked)
	nmi := uint32(lvtNMI)
	if c.number != 0 {
		nmi |= lvtMasked // one is enough to hear of an error of the machine
	}
	apicWrite(apicLVT1, nmi)
	apicWrite(apicLVTPerf, lvtMasked)
	apicWrite(apicLVTError, vectorError)
	apicWrite(apicDivide, 0xB) // by 1
	apicWrite(apicLVTTimer, lvtMasked|vectorTimer)
}

// admitInterrupts undoes what another system has left in the calling CPU's APIC: a task
// priority, and interrupts that it has not ended, keep others out.
func admitInterrupts() {
	apicWrite(apicTPR, 0)
	for i := 0; i < 256 && interruptInService(); i++ {
		apicEndOfInterrupt()
	}
}

func interruptInService() bool {
	for r := uint32(0); r < 8; r++ {
		if apicRead(apicISR+16*r) != 0 {
			return true
		}
	}
	return false
}

// startTimer lets the timer of the calling CPU interrupt.
func startTimer() {
	if tscDeadline {
		apicWrite(apicLVTTimer, lvtTSCDeadline|vectorTimer)
		reg.Fence() // a write to the deadline MSR is not ordered after a write to the APIC's page
		return
	}
	apicWrite(apicLVTTimer, vectorTimer)
}

func apicTimerStart(count uint32) { apicWrite(apicInitial, count) }
func apicTimerCount() uint32      { return apicRead(apicCurrent) }

func setTimerFrequencies(tsc, apic uint64) {
	setTSCFrequency(tsc)
	apicMul, _ = bits.Div64(apic>>32, apic<<32, tsc)
}

// setHardwareTimer makes the timer interrupt come at TSC when, or never for 0.
func setHardwareTimer(when uint64) {
	if tscDeadline {
		reg.WriteMSR(x86.MSRTSCDeadline, when)
		return
	}
	if when == 0 {
		apicTimerStart(0)
		return
	}
	count, now := uint64(1), reg.ReadTSC()
	if reg.TimerIsClock() {
		when = min(when, now+maxTimerSeconds*tscHz)
		apicWrite(apicLVTTimer, vectorTimer) // it may have been for the TSC
	}
	if when > now {
		hi, lo := bits.Mul64(when-now, apicMul)
		count = hi<<32 | lo>>32
		if hi>>32 != 0 || count > 1<<31 {
			count = 1 << 31
		}
		count++
	}
	apicTimerStart(uint32(count))
}

func apicEndOfInterrupt() { apicWrite(apicEOI, 0) }

// sendICR sends an interrupt command to one APIC and waits until it is taken. What
// was written before it is there when the interrupt comes: the write of an x2APIC's
// register waits for nothing (SDM volume 3A, section "x2APIC Register Accesses").
func sendICR(dest, low uint32) {
	if apicPage == 0 {
		reg.Fence()
		reg.WriteMSR(x86.MSRx2APICBase+apicICR>>4, uint64(dest)<<32|uint64(low))
		return
	}
	for apicRead(apicICR)&icrBusy != 0 {
		pause()
	}
	apicWrite(apicICRHigh, dest<<24)
	apicWrite(apicICR, low)
}

func sendIPI(c *CPU, vector uint32) { sendICR(c.apicID, icrAssert|vector) }
