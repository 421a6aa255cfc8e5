package vmx

// This file is part of the loop in the nucleus. It decides whether L1 or Ringo handles an exit of L2 (SDM volume 3C,
// section 26.1).

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// exitL2 handles an exit of L2. limited says that the preemption timer was armed by enterFor.
func (n *nestedMem) exitL2(p *perCPU, limited bool) (v nucleus.Verdict, stop bool) {
	r := n.basic()
	switch {
	case n.exitReason&vmcs.EntryFailure != 0:
		return n.refusedL2()
	case n.listDue:
		return n.afterTrial()
	case n.exitReason&exitBusLock != 0:
		n.lockedBus(p)
	case r == vmcs.ExitReasonIO, r == vmcs.ExitReasonEPTViolation:
		n.noteOut(p)
	}
	n.launched, n.phase = 1, phaseL2
	n.noteMode()
	if tpr := uint8(*n.area.APIC.Reg(vcpu.APICTPR)); tpr != n.tpr {
		n.syncTPR(tpr)
	}
	switch {
	case r == vmcs.ExitReasonPreemptionTimer && limited:
	case r == vmcs.ExitReasonCR:
		n.exitL2CR()
	case n.intercepted(r):
		n.reflect()
	case n.reason == reasonPage: // L2 repeats the instruction
		return nucleus.VerdictExit, true
	default:
		v, stop = n.serveL2(r)
		if n.dirty&partIP != 0 {
			n.completed()
		}
	}
	return v, stop
}

// refusedL2 handles an entry that the processor has refused. If L2's state was invalid, L1's entry fails.
func (n *nestedMem) refusedL2() (v nucleus.Verdict, stop bool) {
	vmwrite(uint64(vmcs.FieldEntryInterruptionInfo), 0)
	n.afterExit()
	if n.basic() != vmcs.ExitReasonInvalidGuestState {
		return n.handle()
	}
	n.failEntry(vmcs.ExitReasonInvalidGuestState, n.exit.qualification)
	return v, false
}

// intercepted reports whether L1's controls ask for the last exit. If the page of a bitmap is missing, it reports false
// and sets reasonPage.
func (n *nestedMem) intercepted(r vmcs.ExitReason) bool {
	v, control := &n.v12, uint32(0)
	switch r {
	case vmcs.ExitReasonExternalInterrupt, vmcs.ExitReasonINIT, vmcs.ExitReasonPreemptionTimer, vmcs.ExitReasonBusLock,
		vmcs.ExitReasonEPTViolation, vmcs.ExitReasonEPTMisconfiguration, vmcs.ExitReasonPageModificationFull:
		return false
	case vmcs.ExitReasonExceptionNMI:
		n.readExit(saysInterruption)
		e := n.exit.interruption
		return eventType(e) != vmcs.EventTypeNMI && eventVector(e) != x86.VectorMC && v.InterceptsException(eventVector(e), n.exit.errCode)
	case vmcs.ExitReasonIO:
		return n.interceptsPort()
	case vmcs.ExitReasonRDMSR:
		return n.interceptsMSR(0)
	case vmcs.ExitReasonWRMSR:
		return n.interceptsMSR(bitmapWrite)
	case vmcs.ExitReasonWBINVD:
		return v.Secondary()&vmcs.SecondaryWBINVDExiting != 0
	case vmcs.ExitReasonInterruptWindow:
		control = vmcs.PrimaryInterruptWindowExiting
	case vmcs.ExitReasonNMIWindow:
		control = vmcs.PrimaryNMIWindowExiting
	case vmcs.ExitReasonHLT:
		control = vmcs.PrimaryHLTExiting
	case vmcs.ExitReasonRDPMC:
		control = vmcs.PrimaryRDPMCExiting
	case vmcs.ExitReasonRDTSC, vmcs.ExitReasonRDTSCP:
		control = vmcs.PrimaryRDTSCExiting
	case vmcs.ExitReasonMOVDR:
		control = vmcs.PrimaryMOVDRExiting
	case vmcs.ExitReasonMWAIT:
		control = vmcs.PrimaryMWAITExiting
	case vmcs.ExitReasonMONITOR:
		control = vmcs.PrimaryMONITORExiting
	case vmcs.ExitReasonPAUSE:
		control = vmcs.PrimaryPAUSEExiting
	case vmcs.ExitReasonTPRBelowThreshold:
		control = vmcs.PrimaryUseTPRShadow
	default: // it is unconditional, or only L1 has the control
		return true
	}
	return v.Primary&control != 0
}

func (n *nestedMem) interceptsPort() bool {
	const perBitmap = 8 * pageSize
	v, q := &n.v12, n.exit.qualification
	if v.Primary&vmcs.PrimaryUseIOBitmaps == 0 {
		return v.Primary&vmcs.PrimaryUnconditionalIO != 0
	}
	first := q >> ioPortShift & 0xFFFF
	for port := first; port <= first+q&ioSizeMask; port++ {
		if port > 0xFFFF {
			return true
		}
		if bits := l1Memory[byte](n, v.IOBitmap[port/perBitmap]+port%perBitmap/8, false); bits == nil || *bits>>(port%8)&1 != 0 {
			return bits != nil
		}
	}
	return false
}

// interceptsMSR looks the MSR in RCX up in L1's bitmap. half is the offset of the part for reads or for writes.
func (n *nestedMem) interceptsMSR(half int) bool {
	at, bit, ok := bitmapPosition(uint32(n.area.GPR[x86.RCX]))
	if !ok || n.v12.Primary&vmcs.PrimaryUseMSRBitmaps == 0 {
		return true
	}
	bits := l1Memory[byte](n, n.v12.MSRBitmap+uint64(half+at), false)
	return bits != nil && *bits&bit != 0
}

// serveL2 serves an exit that L1 does not intercept, mostly like one of L1.
func (n *nestedMem) serveL2(r vmcs.ExitReason) (v nucleus.Verdict, stop bool) {
	a := &n.area
	n.setMode(modeSoftware)
	switch {
	case r == vmcs.ExitReasonIO:
		return nucleus.VerdictExit, true
	case r == vmcs.ExitReasonWRMSR:
		return n.exitWRMSR()
	case n.afterExit():
	case r == vmcs.ExitReasonEPTViolation && n.v12.UsesEPT():
		n.v12.LinearAddress = vmread(uint64(vmcs.FieldGuestLinearAddress))
		n.reason = reasonShadowFault
		return nucleus.VerdictExit, true
	case r == vmcs.ExitReasonRDPMC: // there are no counters
		n.raise(x86.VectorGP, true, 0)
	case r == vmcs.ExitReasonMONITOR, r == vmcs.ExitReasonMWAIT: // CPUID does not show them
		n.raise(x86.VectorUD, false, 0)
	case r == vmcs.ExitReasonRDTSC, r == vmcs.ExitReasonRDTSCP, r == vmcs.ExitReasonRDMSR && uint32(a.GPR[x86.RCX]) == x86.MSRTSC:
		n.exitTSC(r == vmcs.ExitReasonRDTSCP)
		tsc := a.EDXEAX() + n.l2TSCOffset()
		a.GPR[x86.RAX], a.GPR[x86.RDX] = uint64(uint32(tsc)), tsc>>32
	default:
		return n.handle()
	}
	return v, false
}

// completed is called after the emulation of an instruction, and makes the monitor trap due if L1 has asked for it.
func (n *nestedMem) completed() {
	n.monitorTrap = n.phase == phaseL2 && n.v12.Primary&vmcs.PrimaryMonitorTrapFlag != 0
}
