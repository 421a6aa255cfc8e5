package vmx

// This file is part of the loop in the nucleus. It routes the events that arrive for L1 while L2 runs (SDM volume 3C,
// section 26.2). Each becomes an exit to L1 if L1 intercepts it, and otherwise goes to L2.

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// prepareL2 checks requests, deadlines and events before an entry into L2. An event that L1 intercepts begins an exit
// to L1 instead. stop says that the loop must return v.
func (n *nestedMem) prepareL2() (v nucleus.Verdict, stop bool) {
	a := &n.area
	if a.Request.Load() != 0 && n.takeRequests() {
		if n.reason == reasonINIT {
			n.initHeld, n.reason = true, reasonAgain
		}
		return nucleus.VerdictExit, true
	}
	if (n.now > n.times.Quiet || n.times.Changed(a)) && n.checkDeadlines() {
		return nucleus.VerdictExit, true
	}
	if a.Parked.Load() != 0 {
		return nucleus.VerdictHalt, true
	}
	if n.stepped != 0 {
		n.fetch(partInterrupt) // ends a shadow
	}
	n.want(windows, false)
	n.wantThreshold, n.exitAtOnce, n.tpr = 0, false, uint8(*a.APIC.Reg(vcpu.APICTPR))
	vector, requested := n.pendingInterrupt()
	external := n.window != 0 || apic.ExtINT(a)
	if !requested {
		n.waitForTPR()
	}
	if n.event != 0 {
		a.Activity = uint32(x86.ActivityRunning)
	}
	if n.phase == phaseEntering || n.event != 0 {
		// The entry and its event come before anything new.
		n.exitAtOnce = n.listDue || requested || external || n.nmi != 0 || n.initHeld || n.missesNMIWindow() ||
			a.Activity != uint32(x86.ActivityRunning)
		return v, false
	}
	switch {
	case n.exitForEvent():
	case !n.interceptsInterrupts() || !requested && !external:
		return n.deliverToL2()
	case n.v12.ExitControls&vmcs.ExitAcknowledgeInterrupt == 0:
		n.beginExit(vmcs.ExitReasonExternalInterrupt, 0)
	case external: // the owner asks the PIC, and calls Inject
		n.reason = reasonIntrWindow
		return nucleus.VerdictExit, true
	default:
		apic.Accept(a, vector)
		n.exitForInterrupt(vector)
	}
	return v, false
}

// pendingInterrupt returns the interrupt that L1's APIC would deliver next. While L2 runs, the software APIC has to
// stand in for the processor's virtual APIC. That switch is put off until an interrupt waits or L2 can change the APIC,
// because most entries end in an exit to L1 before.
func (n *nestedMem) pendingInterrupt() (vector uint8, ok bool) {
	a := &n.area
	if n.virtual != 0 && n.phase == phaseEntering && n.v12.UsesTPRShadow() && a.PendingIRQ.Load() == 0 && !apic.Requested(a) {
		return 0, false
	}
	n.setMode(modeSoftware)
	return apic.Pending(a)
}

func (n *nestedMem) interceptsInterrupts() bool {
	return n.v12.Pin&vmcs.PinExternalInterruptExiting != 0
}

// exitForInterrupt begins the exit for an interrupt that is acknowledged.
func (n *nestedMem) exitForInterrupt(vector uint8) {
	n.beginExit(vmcs.ExitReasonExternalInterrupt, 0)
	n.v12.ExitEvent = vmcs.EventValid | vmcs.EventTypeExternal | uint32(vector)
}

// exitForEvent begins the exit for an event that has priority over interrupts, if one is due.
func (n *nestedMem) exitForEvent() bool {
	switch v := &n.v12; {
	case n.tripleFault != 0:
		n.tripleFault = 0
		n.beginExit(vmcs.ExitReasonTripleFault, 0)
	case n.initHeld:
		n.initHeld = false
		n.beginExit(vmcs.ExitReasonINIT, 0)
	case n.monitorTrap:
		n.beginExit(vmcs.ExitReasonMonitorTrapFlag, 0)
	case v.Pin&vmcs.PinPreemptionTimer != 0 && n.timerLeft() == 0:
		n.beginExit(vmcs.ExitReasonPreemptionTimer, 0)
	case v.Primary&vmcs.PrimaryNMIWindowExiting != 0 && !n.nmiBlocked() && !n.shadow():
		n.beginExit(vmcs.ExitReasonNMIWindow, 0)
	case n.nmi != 0 && v.Pin&vmcs.PinNMIExiting != 0 && (v.Pin&vmcs.PinVirtualNMIs != 0 || !n.nmiBlocked()):
		n.nmi--
		n.beginExit(vmcs.ExitReasonExceptionNMI, 0)
		v.ExitEvent = vmcs.EventValid | vmcs.EventTypeNMI | x86.VectorNMI
	case v.Primary&vmcs.PrimaryInterruptWindowExiting != 0 && n.open():
		n.beginExit(vmcs.ExitReasonInterruptWindow, 0)
	}
	return n.phase == phaseExiting
}

// deliverToL2 gives L2 the events that L1 does not intercept, or halts it.
func (n *nestedMem) deliverToL2() (v nucleus.Verdict, stop bool) {
	if n.area.Activity != uint32(x86.ActivityRunning) && !n.wakesL2() {
		if limit, wake := n.timeLimit(), &n.guest.WakeTSC; limit != never && (*wake == 0 || n.now+limit < *wake) {
			*wake, n.timerWakes = n.now+limit, true
		}
		return nucleus.VerdictHalt, true
	}
	if n.nmi != 0 {
		n.takeNMI()
	}
	return nucleus.VerdictExit, !n.interceptsInterrupts() && n.pullInterrupts()
}

// wakesL2 ends L2's halt if an event for L2 is due. An interrupt that L1 intercepts does not count: its exit must
// report L2 as halted.
func (n *nestedMem) wakesL2() bool {
	return (!n.interceptsInterrupts() || n.nmi != 0 && !n.nmiBlocked()) && n.wakes()
}

// timerLeft returns the time until L1's preemption timer expires, in ticks of L1's TSC.
func (n *nestedMem) timerLeft() uint64 {
	return uint64(max(int64(n.timerEnd-n.area.GuestTSC(n.now)), 0))
}

// timeLimit returns for how many ticks of the host's TSC L2 may run, or never.
func (n *nestedMem) timeLimit() uint64 {
	switch {
	case n.exitAtOnce:
		return 0
	case n.v12.Pin&vmcs.PinPreemptionTimer == 0:
		return never
	}
	return n.area.VMArea().HostTicks(n.timerLeft())
}

// exceptionExits begins an exit to L1 for an exception that the host raises in L2, if L1 intercepts it. As on a
// processor, that comes before the exception combines with another, or changes CR2 or DR6. qualification has what those
// registers would have got.
func (c *vcpuMem) exceptionExits(vector uint8, code uint32, qualification uint64) bool {
	if !c.nesting {
		return false
	}
	n := c.nested()
	if n.phase != phaseL2 || !n.v12.InterceptsException(vector, code) {
		return false
	}
	n.beginExit(vmcs.ExitReasonExceptionNMI, qualification)
	n.v12.ExitEvent, n.v12.ExitErrorCode = vmcs.EventValid|vmcs.EventTypeException|uint32(vector), code
	if x86.HasErrorCode(vector) && n.regs[regCR0Shadow]&x86.CR0PE != 0 {
		n.v12.ExitEvent |= vmcs.EventErrorCode
	}
	return true
}
