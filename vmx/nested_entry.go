package vmx

// This file is part of the loop in the nucleus. It emulates L1's VM entry (SDM volume 3C, chapter 27).

import (
	"sync/atomic"

	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

const (
	// virtualTPR is where a virtual-APIC page has the task priority.
	virtualTPR = 16 * vcpu.APICTPR
	// invalidLink is the exit qualification of an entry that fails for its VMCS link pointer.
	invalidLink = 4
)

// vmEntry emulates VMLAUNCH or VMRESUME. If a page of L1 is missing, it has no effect, and L1 repeats the instruction.
func (n *nestedMem) vmEntry(launch bool) {
	if n.caps.Enlightened && !n.takeEnlightened() {
		return
	}
	n.drainShadow()
	v := &n.v12
	if e := n.checkEntry(launch); e != 0 {
		n.fail(e)
		return
	}
	if v.UsesTPRShadow() {
		tpr := l1Memory[atomic.Uint32](n, v.VirtualAPIC+virtualTPR, false)
		if tpr == nil {
			return
		}
		if n.enteredTPR = tpr.Load(); !v.ValidThreshold(n.enteredTPR) {
			n.fail(vmcs.ErrorControls)
			return
		}
	}
	*n.l2TPR() = n.enteredTPR
	valid, pdptes := n.caps.ValidGuest(v) && v.AdmitsEvent(), &v.PDPTE
	if valid && !v.UsesEPT() && v.CR4&x86.CR4PAE != 0 && v.EntryControls&vmcs.EntryIA32eGuest == 0 {
		if pdptes = l1Memory[[4]uint64](n, v.CR3&x86.CR3MaskPAE, false); pdptes == nil {
			return
		}
	}
	n.fetch(partPAT)
	n.l1EFER, n.l1PAT, n.l1NMIBlocked = n.regs[regEFER], n.regs[regPAT], n.nmiBlocked()
	n.switchLevel(phaseEntering)
	switch {
	case !valid:
		n.failEntry(vmcs.ExitReasonInvalidGuestState, 0)
	case v.LinkPointer != noLink:
		n.failEntry(vmcs.ExitReasonInvalidGuestState, invalidLink)
	default:
		n.loadGuestState(pdptes)
		n.listDue = v.ListCount[vmcs12.EntryLoad] != 0
		n.followEPTP()
	}
}

func (n *nestedMem) l2TPR() *uint32 { return n.l2APIC.Reg(vcpu.APICTPR) }

// takeEnlightened copies the enlightened VMCS that the VP assist page names, if any, and makes it current.
func (n *nestedMem) takeEnlightened() (done bool) {
	at, wanted := uint64(0), false
	if page := n.area.EOIAssist; page != 0 {
		assist := l1Memory[vmcs12.AssistPage](n, page&^x86.PageOffset4K, false)
		if assist == nil {
			return false
		}
		at, wanted = atomic.LoadUint64(&assist.Current), assist.Enlightened != 0
	}
	if (wanted || n.enlightened) && !n.releaseCurrent() {
		return false
	}
	if !wanted || !n.caps.ValidPage(at) {
		return true
	}
	region := l1Memory[vmcs12.Enlightened](n, at, true)
	if region == nil {
		return false
	}
	n.v12.Enlightened = *region
	// Hyper-V writes the revision of the capability MSR there.
	if r := n.v12.Revision; r == vmcs12.RevisionEnlightened || r == vmcs12.Revision {
		n.currentAt, n.hasCurrent, n.enlightened = at, true, true
	}
	return true
}

// checkEntry returns the error for VMfail, or 0. An enlightened VMCS has no launch state.
func (n *nestedMem) checkEntry(launch bool) vmcs.InstructionError {
	switch {
	case !n.hasCurrent:
		return vmcs.ErrorControls
	case n.regs[regInterruptibility]&vmcs.BlockingMovSS != 0:
		return vmcs.ErrorMovSS
	case n.enlightened:
	case launch && n.v12.Launched != 0:
		return vmcs.ErrorNotClear
	case !launch && n.v12.Launched == 0:
		return vmcs.ErrorNotLaunched
	}
	if v := &n.v12; !n.checked || v.Primary != n.checkedPrimary || !n.caps.ValidInjection(v) {
		e := n.caps.Check(v)
		n.checked, n.checkedPrimary = e == 0, v.Primary
		return e
	}
	return 0
}

// afterTrial handles the exit of an entry that the processor has accepted, and that has run nothing. Such a trial precedes
// an MSR list, since an entry that fails its checks loads no MSR (sections 27.3 and 27.4).
func (n *nestedMem) afterTrial() (v nucleus.Verdict, stop bool) {
	if !n.afterExit() && n.basic() == vmcs.ExitReasonExceptionNMI && eventVector(n.exit.interruption) != x86.VectorDB {
		v, stop = n.handle() // an NMI or a machine check of the host
	}
	n.changed(partAll) // the copies are still those of v12; a pending #DB comes again with the real entry
	n.listDue = false
	n.setPhase(phaseEntryLoad)
	return v, stop
}

// failEntry begins the exit of an entry that fails after its controls were accepted (section 27.8).
func (n *nestedMem) failEntry(r vmcs.ExitReason, qualification uint64) {
	n.v12.ExitReason, n.v12.Qualification = vmcs.EntryFailure|uint32(r), qualification
	n.listDue = false
	n.setPhase(phaseExiting)
}

// loadGuestState loads L2's registers from the guest-state area of v12 (section 27.3.2).
func (n *nestedMem) loadGuestState(pdptes *[4]uint64) {
	v, r := &n.v12, &n.regs
	r[regRIP], r[regRFLAGS], r[regRSP] = v.RIP, v.RFLAGS, v.RSP
	for i := range x86.NumSeg {
		r[regAR+i], r[regSelector+i] = uint64(v.AccessRights[i]), uint64(v.Selector[i])
		r[regBase+i], r[regLimit+i] = v.Base[i], uint64(v.Limit[i])
	}
	r[regGDTRBase], r[regGDTRLimit] = v.GDTRBase, uint64(v.GDTRLimit)
	r[regIDTRBase], r[regIDTRLimit] = v.IDTRBase, uint64(v.IDTRLimit)
	r[regPDPTE0] = pdptes[0]
	r[regPDPTE1] = pdptes[1]
	r[regPDPTE2] = pdptes[2]
	r[regPDPTE3] = pdptes[3]
	r[regSysenterCS], r[regSysenterESP], r[regSysenterEIP] = uint64(v.SysenterCS), v.SysenterESP, v.SysenterEIP
	if v.EntryControls&vmcs.EntryLoadDebugControls != 0 {
		r[regDR7], r[regDebugCtl] = v.DR7, v.DebugCtl
	} else {
		n.fetch(partDebug)
	}
	if v.EntryControls&vmcs.EntryLoadPAT != 0 {
		r[regPAT] = v.PAT
	}
	efer := r[regEFER]
	switch {
	case v.EntryControls&vmcs.EntryLoadEFER != 0:
		efer = v.EFER
	case v.EntryControls&vmcs.EntryIA32eGuest != 0:
	case v.CR0&x86.CR0PG != 0:
		efer &^= x86.EFERLMA | x86.EFERLME
	default:
		efer &^= x86.EFERLMA
	}
	n.loadMode(v.CR0, v.CR3, v.CR4, efer)
	n.loadBlocking(uint64(v.Interruptibility))
	n.changed(partAll)
	if v.Activity == vmcs.ActivityHLT && v.EntryEvent&vmcs.EventValid == 0 {
		n.area.Activity = uint32(x86.ActivityHalted)
	}
	n.timerEnd = n.area.GuestTSC(n.now) + uint64(v.PreemptionTimer)<<vmcs12.TimerShift
}

// loadBlocking sets the interruptibility state of the level that is about to run.
func (n *nestedMem) loadBlocking(bits uint64) {
	n.regs[regInterruptibility], n.regs[regPendingDebug] = bits, 0
	n.stepped, n.inNMI = 0, uint8(bits/vmcs.BlockingNMI&1)
}

// injectForL1 passes the event that L1 injects with its entry on to the processor.
func (n *nestedMem) injectForL1() {
	v := &n.v12
	vmwrite(uint64(vmcs.FieldEntryInterruptionInfo), uint64(v.EntryEvent))
	vmwrite(uint64(vmcs.FieldEntryExceptionErrorCode), uint64(v.EntryErrorCode&errorCodeMask))
	vmwrite(uint64(vmcs.FieldEntryInstructionLength), uint64(v.EntryLength))
	if eventType(v.EntryEvent) == vmcs.EventTypeNMI {
		n.inNMI = 1
		if v.Pin&vmcs.PinVirtualNMIs == 0 {
			n.regs[regInterruptibility] &^= vmcs.BlockingNMI // only virtual NMIs forbid that
		}
	}
}
