package vmx

// This file is part of the loop in the nucleus: what happens after an exit.

import (
	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/loop"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// What an exit says beside its reason (SDM volume 3C, section 28.2 "Recording
// VM-Exit Information and Updating VM-entry Control Fields").
const (
	saysQualification = 1 << iota
	saysGPA
	saysInterruption
	saysVectoring // the exit may have cut the delivery of an event short
	saysHeld      // the qualification: exited has read it
	saysPaging    // not of the exit: Go will ask how the guest's paging is
)

// says is what has to be read of each exit, by reason.
var says = [vmcs.NumExitReasons]uint8{
	vmcs.ExitReasonExceptionNMI:         saysQualification | saysInterruption | saysVectoring,
	vmcs.ExitReasonTaskSwitch:           saysQualification | saysVectoring,
	vmcs.ExitReasonINVLPG:               saysQualification,
	vmcs.ExitReasonCR:                   saysQualification | saysPaging,
	vmcs.ExitReasonMOVDR:                saysQualification,
	vmcs.ExitReasonIO:                   saysQualification,
	vmcs.ExitReasonInvalidGuestState:    saysQualification,
	vmcs.ExitReasonMSRLoading:           saysQualification,
	vmcs.ExitReasonAPICAccess:           saysQualification | saysVectoring | saysPaging,
	vmcs.ExitReasonVirtualizedEOI:       saysQualification,
	vmcs.ExitReasonEPTViolation:         saysHeld | saysGPA | saysVectoring | saysPaging,
	vmcs.ExitReasonEPTMisconfiguration:  saysGPA | saysVectoring,
	vmcs.ExitReasonPageModificationFull: saysQualification | saysVectoring,
	vmcs.ExitReasonSPPEvent:             saysQualification | saysGPA | saysVectoring,
}

// basic is the basic exit reason of the last exit.
func (c *vcpuMem) basic() vmcs.ExitReason { return vmcs.ExitReason(c.exitReason) }

// noteExit notes what is the same for all exits.
func (c *vcpuMem) noteExit() {
	if c.features&featureTimer != 0 {
		c.timeEntryByClock()
	}
	c.area.GuestTicks += c.now - c.entered
	c.valid, c.stepped, c.dirty = partExit, 0, 0
	c.reason = reasonExit
}

// noteOut notes what exited has done after an exit that goes to Go.
func (c *vcpuMem) noteOut(p *perCPU) {
	c.launched = 1
	c.valid = partExit | partSP
	p.kernelGS = c.kernelGS
}

// afterExit puts the results of an entry where they belong. It reports true
// if the exit was the host's own and the guest goes on.
func (c *vcpuMem) afterExit() (again bool) {
	if c.exitReason&vmcs.EntryFailure != 0 {
		c.readExit(saysQualification)
		c.fetch(partAll)
		return false
	}
	c.launched = 1
	r := c.basic()
	if r == vmcs.ExitReasonExternalInterrupt || r == vmcs.ExitReasonINIT || r == vmcs.ExitReasonPreemptionTimer {
		if r == vmcs.ExitReasonPreemptionTimer {
			c.limitExpired()
		}
		c.area.CountFast(vcpu.KindExtInt)
		c.saveCR2()
		c.takeInterrupt(r)
		return true
	}
	if int(r) >= len(says) || says[r] == 0 {
		return false
	}
	c.readExit(says[r])
	switch {
	case c.exit.vectoring&vmcs.EventValid != 0:
		if c.features&featureClosed != 0 {
			c.delivered()
		}
		c.takeBack()
	case (r == vmcs.ExitReasonEPTViolation || r == vmcs.ExitReasonPageModificationFull) && c.exit.qualification&eptNMIUnblocked != 0,
		c.exit.interruption&(vmcs.EventValid|vmcs.EventUnblockedNMI) == vmcs.EventValid|vmcs.EventUnblockedNMI:
		c.blockNMI(true) // IRET did not complete
	}
	if r == vmcs.ExitReasonExceptionNMI && eventType(c.exit.interruption) == vmcs.EventTypeNMI {
		c.area.CountFast(vcpu.KindExtInt)
		c.saveCR2()
		hostNMI()
		return true
	}
	if says[r]&saysPaging != 0 {
		c.fetch(partPaging)
	}
	return false
}

// takeInterrupt serves the interrupt of the host that ended the guest's stay. The
// processor has acknowledged it where it can: no gate is needed then.
func (c *vcpuMem) takeInterrupt(r vmcs.ExitReason) {
	if r == vmcs.ExitReasonExternalInterrupt && c.controls.exit&vmcs.ExitAcknowledgeInterrupt != 0 {
		nucleus.TakeInterrupt(uint32(vmread(uint64(vmcs.FieldExitInterruptionInfo)) & vmcs.EventVectorMask))
	} else {
		nucleus.TakeInterrupts()
	}
	if c.live&livePosting != 0 {
		apic.Reclaim(&c.area)
	}
}

// readExit reads what the last exit says.
func (c *vcpuMem) readExit(what uint8) {
	e := &c.exit
	*e = exitInfo{qualification: e.qualification}
	if what&saysHeld == 0 {
		e.qualification = 0
	}
	if what&saysQualification != 0 {
		e.qualification = vmread(uint64(vmcs.FieldExitQualification))
	}
	if what&saysGPA != 0 {
		e.gpa = vmread(uint64(vmcs.FieldGuestPhysicalAddress))
	}
	if what&saysInterruption != 0 {
		e.interruption = uint32(vmread(uint64(vmcs.FieldExitInterruptionInfo)))
		if e.interruption&vmcs.EventErrorCode != 0 {
			e.errCode = uint32(vmread(uint64(vmcs.FieldExitInterruptionError)))
		}
	}
	if what&saysVectoring != 0 {
		e.vectoring = uint32(vmread(uint64(vmcs.FieldIDTVectoringInfo)))
		if e.vectoring&(vmcs.EventValid|vmcs.EventErrorCode) == vmcs.EventValid|vmcs.EventErrorCode {
			e.vectoringEC = uint32(vmread(uint64(vmcs.FieldIDTVectoringErrorCode)))
		}
	}
}

// failed notes that the VM-entry instruction failed with VMfailInvalid (1) or
// VMfailValid (2), upon which the VMCS says why.
func (c *vcpuMem) failed(status uint64) {
	c.now = c.entered
	if c.features&featureTimer != 0 {
		c.now = c.clock
	}
	if c.specPlain != c.hostSpec.value {
		reg.WriteMSR(x86.MSRSpecCtrl, c.hostSpec.value) // no exit has done it
	}
	c.reason = reasonFailed
	c.exit = exitInfo{}
	if status == 2 {
		c.exit.instructionError = uint32(vmread(uint64(vmcs.FieldInstructionError)))
	}
	c.fetch(partAll)
}

// handle serves the last exit. stop says that the verdict holds; without it
// the guest is entered again.
func (c *vcpuMem) handle() (v nucleus.Verdict, stop bool) {
	if c.exitReason&vmcs.EntryFailure != 0 {
		if c.basic() == vmcs.ExitReasonMachineCheckEntry && !nucleus.MachineCheck() {
			return 0, false
		}
		return nucleus.VerdictExit, true
	}
	switch c.basic() {
	case vmcs.ExitReasonRDMSR:
		return c.exitRDMSR()
	case vmcs.ExitReasonHLT:
		return c.exitHLT()
	case vmcs.ExitReasonRDTSC, vmcs.ExitReasonRDTSCP:
		c.exitTSC(c.basic() == vmcs.ExitReasonRDTSCP)
		return 0, false
	case vmcs.ExitReasonInterruptWindow, vmcs.ExitReasonTPRBelowThreshold:
		c.exitWindow()
		return 0, false
	case vmcs.ExitReasonNMIWindow:
		c.area.CountFast(vcpu.KindNMIWindow)
		c.want(vmcs.PrimaryNMIWindowExiting, false)
		c.busy = 1
		return 0, false
	case vmcs.ExitReasonPAUSE:
		c.area.CountFast(vcpu.KindPAUSE)
		c.stepOver()
		return nucleus.VerdictYield, true
	case vmcs.ExitReasonVMCALL:
		return c.exitVMCALL()
	case vmcs.ExitReasonBusLock: // lockedBus has done it
		c.area.CountFast(vcpu.KindInsn)
		return 0, false
	case vmcs.ExitReasonWBINVD, vmcs.ExitReasonINVD:
		// Guest memory is coherent write-back memory whatever the guest does.
		c.area.CountFast(vcpu.KindInsn)
		c.stepOver()
		return 0, false
	case vmcs.ExitReasonVirtualizedEOI:
		return c.exitEOI()
	case vmcs.ExitReasonAPICAccess:
		return c.exitAPICAccess()
	case vmcs.ExitReasonEPTViolation:
		return c.exitEPT()
	case vmcs.ExitReasonMOVDR:
		c.area.CountFast(vcpu.KindCR)
		c.loadDR()
		return 0, false
	case vmcs.ExitReasonExceptionNMI:
		return c.exitException()
	case vmcs.ExitReasonPageModificationFull:
		c.area.CountFast(vcpu.KindStage2)
		c.reason = reasonLogFull
	}
	return nucleus.VerdictExit, true
}

func (c *vcpuMem) exitRDMSR() (nucleus.Verdict, bool) {
	a := &c.area
	v, r := c.fastRDMSR(uint32(a.GPR[x86.RCX]))
	if r == loop.Done {
		a.GPR[x86.RAX], a.GPR[x86.RDX] = uint64(uint32(v)), v>>32
	}
	return c.endMSR(vcpu.KindRDMSR, r)
}

func (c *vcpuMem) exitWRMSR() (nucleus.Verdict, bool) {
	return c.endMSR(vcpu.KindWRMSR, c.fastWRMSR(uint32(c.area.GPR[x86.RCX]), c.area.EDXEAX()))
}

// endMSR ends an access to an MSR.
func (c *vcpuMem) endMSR(kind vcpu.Kind, r loop.Result) (nucleus.Verdict, bool) {
	if r == loop.ToGo {
		return nucleus.VerdictExit, true
	}
	c.area.CountFast(kind)
	if r == loop.Fault {
		c.raise(x86.VectorGP, true, 0)
		return 0, false
	}
	c.stepOver()
	if r == loop.DoneEOI {
		c.reason = reasonEOI
		return nucleus.VerdictExit, true
	}
	return 0, false
}

// exitVMCALL answers a hypercall.
func (c *vcpuMem) exitVMCALL() (nucleus.Verdict, bool) {
	c.fetch(partCode)
	rax, r := loop.Hypercall(&c.area, c.area.GPR[x86.RAX], c.cpl(), c.code64(), wakeArea, areaRuns)
	if r == loop.ToGo {
		return nucleus.VerdictExit, true
	}
	c.area.GPR[x86.RAX] = rax
	c.area.CountFast(vcpu.KindHypercall)
	c.stepOver()
	return nucleus.VerdictYield, r == loop.DoneYield
}

// exitWindow has the next entry bring the interrupt that waited.
func (c *vcpuMem) exitWindow() {
	c.area.CountFast(vcpu.KindIntrWindow)
	c.busy = 1
}

// areaRuns reports whether the vCPU that owns an Area is in the run function.
func areaRuns(a *vcpu.Area) bool { return guestMem(areaGuest(a)).active.Load() != 0 }

// exitHLT halts the vCPU; prepare wakes it at once if something waits.
func (c *vcpuMem) exitHLT() (nucleus.Verdict, bool) {
	if c.area.ReportHalts {
		return nucleus.VerdictExit, true
	}
	c.area.CountFast(vcpu.KindHLT)
	c.stepOver()
	c.area.Activity = uint32(x86.ActivityHalted)
	c.busy = 1
	return 0, false
}

// exitException reflects #DB and #AC to the guest, whose own they are.
func (c *vcpuMem) exitException() (nucleus.Verdict, bool) {
	info := c.exit.interruption
	switch eventVector(info) {
	case x86.VectorDB:
		c.area.CountFast(vcpu.KindException)
		c.noteDebug(c.exit.qualification)
		if eventType(info) == vmcs.EventTypePrivSoft {
			c.moveRIP(c.nextRIP()) // a trap behind INT1; the event alone would run it again
		}
		c.raise(x86.VectorDB, false, 0)
		return 0, false
	case x86.VectorAC:
		c.area.CountFast(vcpu.KindException)
		c.raise(x86.VectorAC, true, c.exit.errCode)
		return 0, false
	case x86.VectorMC:
		if !nucleus.MachineCheck() {
			c.area.CountFast(vcpu.KindException)
			return 0, false
		}
	}
	return nucleus.VerdictExit, true
}

// nextRIP is where the instruction ends that caused the exit.
func (c *vcpuMem) nextRIP() uint64 {
	next := c.regs[regRIP] + uint64(c.exitLength)
	if uint32(next) < c.exitLength { // not in the same 4 GiB
		return c.wrapRIP(next)
	}
	return next
}

// wrapRIP cuts an instruction pointer to what the guest's mode has.
func (c *vcpuMem) wrapRIP(rip uint64) uint64 {
	if c.code64() {
		return rip
	}
	return uint64(uint32(rip))
}

func (c *vcpuMem) moveRIP(rip uint64) {
	c.regs[regRIP] = rip
	c.changed(partIP)
}

// code64 reports whether the guest executes 64-bit code.
func (c *vcpuMem) code64() bool {
	if c.regs[regEFER]&x86.EFERLMA == 0 {
		return false
	}
	c.fetch(partCode)
	return c.regs[regAR+x86.CS]&x86.AttrL != 0
}

// stepOver completes the instruction that caused the exit: RIP moves behind
// it, an interrupt shadow and RF end, and a guest that single-steps gets its
// trap. Whether there was a shadow is looked up only when it matters: until
// the next entry nothing else does, and one that stays by mistake defers
// interrupts by one instruction.
func (c *vcpuMem) stepOver() { c.stepTo(c.nextRIP()) }

func (c *vcpuMem) stepTo(rip uint64) {
	if c.step(rip) {
		c.settleStep()
	}
}

// step moves the guest to rip like stepTo, but leaves the rest to the caller: it reports true if settleStep is needed.
func (c *vcpuMem) step(rip uint64) (more bool) {
	c.regs[regRIP] = rip
	c.dirty |= partIP // it is always valid
	c.stepped = 1
	return c.valid&partInterrupt|uint32(c.regs[regRFLAGS]&(x86.FlagTF|x86.FlagRF)) != 0
}

// settleStep is the rest of stepTo, which few instructions have.
func (c *vcpuMem) settleStep() {
	if c.valid&partInterrupt != 0 {
		c.endShadow()
	}
	if c.regs[regRFLAGS]&x86.FlagRF != 0 {
		c.regs[regRFLAGS] &^= x86.FlagRF
		c.changed(partFlags)
	}
	if c.regs[regRFLAGS]&x86.FlagTF == 0 {
		return
	}
	// With BTF only branches trap.
	c.fetch(partDebug)
	if c.regs[regDebugCtl]&x86.DebugCtlBTF == 0 && !c.exceptionExits(x86.VectorDB, 0, x86.DR6BS) {
		c.noteDebug(x86.DR6BS)
		c.raise(x86.VectorDB, false, 0)
	}
}
