package vmx

// This file is part of the loop in the nucleus. It emulates a VM exit to L1 (SDM volume 3C, chapter 28).

import (
	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// beginExit records an exit to L1, with the event whose delivery it interrupts. It does not touch the hardware VMCS, so
// Go may call it too.
func (n *nestedMem) beginExit(r vmcs.ExitReason, qualification uint64) {
	v := &n.v12
	v.ExitReason, v.Qualification, v.InstructionLength = uint32(r), qualification, n.exitLength
	v.ExitEvent, v.Vectoring = 0, 0
	if n.event != 0 {
		v.Vectoring, v.VectoringErrorCode, v.InstructionLength = n.entryInfo(), n.eventError, n.eventLen
	}
	n.event, n.eventHasCR2, n.monitorTrap = 0, 0, false
	n.setPhase(phaseExiting)
}

// reflect begins an exit to L1 with the information of the processor's last exit.
func (n *nestedMem) reflect() {
	v, r := &n.v12, n.basic()
	n.beginExit(r, vmread(uint64(vmcs.FieldExitQualification)))
	switch r {
	case vmcs.ExitReasonCPUID, vmcs.ExitReasonHLT, vmcs.ExitReasonVMCALL, vmcs.ExitReasonRDMSR, vmcs.ExitReasonWRMSR,
		vmcs.ExitReasonInterruptWindow:
	case vmcs.ExitReasonExceptionNMI, vmcs.ExitReasonTaskSwitch:
		n.readExit(says[r])
		v.ExitEvent, v.ExitErrorCode = n.exit.interruption, n.exit.errCode
		v.Vectoring, v.VectoringErrorCode = n.exit.vectoring, n.exit.vectoringEC
	default:
		v.InstructionInfo = uint32(vmread(uint64(vmcs.FieldExitInstructionInfo)))
		v.LinearAddress = vmread(uint64(vmcs.FieldGuestLinearAddress))
	}
}

// finishExit stores L2's MSRs and registers, and loads L1's host state. It reports false if it has to wait for Go, and
// is then called again.
func (n *nestedMem) finishExit() (done bool) {
	v := &n.v12
	entered := v.ExitReason&vmcs.EntryFailure == 0
	for entered && n.listIndex < v.ListCount[vmcs12.ExitStore] {
		if done = n.serveEntry(vmcs12.ExitStore); !done || n.phase != phaseExiting {
			return done
		}
	}
	if *n.l2TPR() != n.enteredTPR {
		tpr := l1Memory[uint32](n, v.VirtualAPIC+virtualTPR, true)
		if tpr == nil {
			return false
		}
		*tpr, n.enteredTPR = *n.l2TPR(), *n.l2TPR()
	}
	region := n.current(true)
	if region == nil {
		return false
	}
	if entered {
		n.saveGuestState()
	}
	if n.enlightened {
		region.Enlightened = v.Enlightened
	}
	n.loadHostState()
	n.area.ReflectedExits++
	return true
}

// saveGuestState stores L2's registers (section 28.3), and notes those that L1 inherits.
func (n *nestedMem) saveGuestState() {
	n.fetchRegisters()
	v, r := &n.v12, &n.regs
	v.RIP, v.RFLAGS, v.RSP = r[regRIP], r[regRFLAGS], r[regRSP]
	if eventType(v.ExitEvent) == vmcs.EventTypeException && x86.SetsRF(eventVector(v.ExitEvent)) {
		v.RFLAGS |= x86.FlagRF
	}
	for i := range x86.NumSeg {
		v.AccessRights[i], v.Selector[i] = uint32(r[regAR+i]), uint16(r[regSelector+i])
		v.Base[i], v.Limit[i] = r[regBase+i], uint32(r[regLimit+i])
	}
	v.GDTRBase, v.GDTRLimit = r[regGDTRBase], uint32(r[regGDTRLimit])
	v.IDTRBase, v.IDTRLimit = r[regIDTRBase], uint32(r[regIDTRLimit])
	v.CR0, v.CR3, v.CR4 = r[regCR0Shadow], r[regCR3], r[regCR4Shadow]
	v.SysenterCS, v.SysenterESP, v.SysenterEIP = uint32(r[regSysenterCS]), r[regSysenterESP], r[regSysenterEIP]
	v.Interruptibility, v.PendingDebug = uint32(r[regInterruptibility]), r[regPendingDebug]
	if eventType(v.ExitEvent) == vmcs.EventTypeException && eventVector(v.ExitEvent) == x86.VectorDB {
		// The exit reports all pending conditions, and leaves none (sections 28.2.1 and 28.3.4). The field still has
		// those of an earlier exit if Ringo has completed the instruction.
		v.Qualification |= v.PendingDebug & dr6Set
		v.PendingDebug = 0
	}
	v.Activity = vmcs.ActivityActive
	if n.area.Activity == uint32(x86.ActivityHalted) {
		v.Activity = vmcs.ActivityHLT
	}
	if v.UsesEPT() {
		v.PDPTE = [...]uint64{r[regPDPTE0], r[regPDPTE1], r[regPDPTE2], r[regPDPTE3]}
	}
	if v.ExitControls&vmcs.ExitSaveDebugControls != 0 {
		v.DR7, v.DebugCtl = r[regDR7], r[regDebugCtl]
	}
	if v.ExitControls&vmcs.ExitSavePAT != 0 {
		v.PAT = r[regPAT]
	}
	if v.ExitControls&vmcs.ExitSaveEFER != 0 {
		v.EFER = r[regEFER]
	}
	if v.ExitControls&vmcs.ExitSavePreemptionTimer != 0 {
		v.PreemptionTimer = uint32(n.timerLeft() >> vmcs12.TimerShift)
	}
	v.EntryControls = v.EntryControls&^vmcs.EntryIA32eGuest | uint32(r[regEntryControls])&vmcs.EntryIA32eGuest
	v.EntryEvent &^= vmcs.EventValid
	v.Launched = 1

	n.l1EFER, n.l1PAT = r[regEFER]|x86.EFERLME|x86.EFERLMA, r[regPAT]
	n.l1NMIBlocked = eventType(v.ExitEvent) == vmcs.EventTypeNMI ||
		v.Pin&vmcs.PinVirtualNMIs == 0 && v.Interruptibility&vmcs.BlockingNMI != 0
}

// loadHostState loads L1's registers from the host-state area of v12 (section 28.5).
func (n *nestedMem) loadHostState() {
	const data, tssLimit = x86.AttrData | x86.AttrDB | x86.AttrG, 0x67
	v, r := &n.v12, &n.regs
	r[regRIP], r[regRFLAGS], r[regRSP] = v.HostRIP, x86.FlagReserved1, v.HostRSP
	for i, selector := range &v.HostSelector {
		r[regAR+i] = data
		r[regSelector+i] = uint64(selector)
		r[regBase+i] = 0
		r[regLimit+i] = 1<<32 - 1
		if selector == 0 {
			r[regAR+i] = data | x86.AttrUnusable
		}
	}
	r[regAR+x86.CS] = x86.AttrCode | x86.AttrL | x86.AttrG
	r[regBase+x86.FS], r[regBase+x86.GS] = v.HostFSBase, v.HostGSBase
	r[regAR+x86.LDTR] = x86.AttrUnusable
	r[regSelector+x86.LDTR] = 0
	r[regBase+x86.LDTR] = 0
	r[regLimit+x86.LDTR] = 0
	r[regAR+x86.TR], r[regSelector+x86.TR] = x86.AttrP|x86.TypeTSSBusy, uint64(v.HostTR)
	r[regBase+x86.TR], r[regLimit+x86.TR] = v.HostTRBase, tssLimit
	r[regGDTRBase] = v.HostGDTRBase
	r[regGDTRLimit] = 0xFFFF
	r[regIDTRBase] = v.HostIDTRBase
	r[regIDTRLimit] = 0xFFFF
	r[regSysenterCS], r[regSysenterESP], r[regSysenterEIP] = uint64(v.HostSysenterCS), v.HostSysenterESP, v.HostSysenterEIP
	r[regDR7], r[regDebugCtl] = x86.DR7Reserved, 0
	r[regPAT] = n.l1PAT
	if v.ExitControls&vmcs.ExitLoadPAT != 0 {
		r[regPAT] = v.HostPAT
	}
	efer, blocking := n.l1EFER, uint64(0)
	if v.ExitControls&vmcs.ExitLoadEFER != 0 {
		efer = v.HostEFER
	}
	if n.l1NMIBlocked {
		blocking = vmcs.BlockingNMI
	}
	n.loadMode(v.HostCR0, v.HostCR3, v.HostCR4, efer)
	n.loadBlocking(blocking)
	n.changed(partAll)
	n.area.Activity = uint32(x86.ActivityRunning)
	if n.tlbOf&tlbStale != 0 {
		n.l2TLB.vpid = 0 // that flush was for L2
	}
	if v.Secondary()&vmcs.SecondaryVPID == 0 {
		n.flushTLB()
	}
	n.switchLevel(phaseExitLoad)
	if v.ListCount[vmcs12.ExitLoad] == 0 {
		n.phase = phaseL1
	}
}
