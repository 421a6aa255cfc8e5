package hvtest

import (
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/asm"
	"ringo/x86/vmcs"
)

// vmxInterrupt: L1's interrupt ends L2 whatever that masks. It stays pending unless the exit acknowledges it.
func vmxInterrupt(r *vmxRig) {
	r.startL2(markTwice)
	r.add(vmcs.FieldPinBasedControls, vmcs.PinExternalInterruptExiting)
	r.reached(1)
	apic.SetIRR(r.area(), vector, false)
	r.wantExit(vmcs.ExitReasonExternalInterrupt)
	r.wantField("event", vmcs.FieldExitInterruptionInfo, 0)
	r.add(vmcs.FieldExitControls, vmcs.ExitAcknowledgeInterrupt)
	r.wantExit(vmcs.ExitReasonExternalInterrupt)
	r.wantField("event", vmcs.FieldExitInterruptionInfo, vmcs.EventValid|vector)
	want(r.rig, "in service", apic.InService(r.area()), vector)
	r.reached(2)

	r.cpus[0].Window(true) // as for the PIC
	r.next(vcpu.KindIntrWindow)
	r.cpus[0].Window(false)
	r.must(r.cpus[0].Inject(vcpu.Event{Type: vcpu.EventInterrupt, Vector: 0x28}), "Inject")
	r.wantExit(vmcs.ExitReasonExternalInterrupt)
	r.wantField("event", vmcs.FieldExitInterruptionInfo, vmcs.EventValid|0x28)
}

// vmxPassedInterrupt: without the intercept L2 takes it, by its own IF, and wakes for it.
func vmxPassedInterrupt(r *vmxRig) {
	r.startL2(func(a *asm.Asm) {
		markTwice(a)
		a.Sti()
		a.Hlt()
	})
	r.reached(1)
	apic.SetIRR(r.area(), vector, false)
	r.reached(2)
	want(r.rig, "interrupts with IF clear", r.count(vector), 0)
	r.wantExit(vmcs.ExitReasonVMCALL)
	want(r.rig, "interrupts", r.count(vector), 1)
	r.add(vmcs.FieldPrimaryControls, vmcs.PrimaryInterruptWindowExiting)
	r.wantExit(vmcs.ExitReasonInterruptWindow)
}

// vmxInjection: an injected event is delivered before L1's pending interrupt, which then ends even a
// handler that spins.
func vmxInjection(r *vmxRig) {
	const injected = 0x22
	r.startL2(spin)
	r.gate(mode64, injected, vmxL2Code)
	r.add(vmcs.FieldPinBasedControls, vmcs.PinExternalInterruptExiting)
	r.add(vmcs.FieldGuestRFLAGS, x86.FlagIF)
	r.set(vmcs.FieldEntryInterruptionInfo, vmcs.EventValid|injected)
	apic.SetIRR(r.area(), vector, false)
	r.wantExit(vmcs.ExitReasonExternalInterrupt)
	r.wantField("L2's RSP", vmcs.FieldGuestRSP, vmxL2Stack-5*8)
	r.wantField("the event to inject", vmcs.FieldEntryInterruptionInfo, injected)
	r.wantField("the event cut short", vmcs.FieldIDTVectoringInfo, 0)
}

// vmxVirtualAPIC: an interrupt that the processor holds in L1's virtual APIC ends L2 too.
func vmxVirtualAPIC(r *vmxRig) {
	r.x2apic = true
	r.startL2(func(*asm.Asm) {})
	r.add(vmcs.FieldPinBasedControls, vmcs.PinExternalInterruptExiting)
	r.add(vmcs.FieldPrimaryControls, vmcs.PrimaryUseTPRShadow)
	r.wantExit(vmcs.ExitReasonVMCALL)
	apic.SetIRR(r.area(), vector, false)
	r.wantExit(vmcs.ExitReasonExternalInterrupt)
}

// vmxTaskPriority: with a TPR shadow L2 has a priority of its own, and without one it has L1's.
func vmxTaskPriority(r *vmxRig) {
	const shadow = vmxAPICPage + 16*vcpu.APICTPR
	r.startL2(func(a *asm.Asm) {
		a.Mov(asm.RBX, asm.CR8)
		mark(a, 1)
		a.Dec(asm.EBX)
		a.Mov(asm.CR8, asm.RBX)
		a.Mov(asm.CR8, asm.RBX)
	})
	primary := r.fields[vmcs.FieldPrimaryControls]
	r.write64(shadow, 0x30)
	r.add(vmcs.FieldPrimaryControls, vmcs.PrimaryUseTPRShadow)
	r.set(vmcs.FieldTPRThreshold, 3)
	r.reached(1)
	r.wantExit(vmcs.ExitReasonTPRBelowThreshold)
	want(r.rig, "priorities of L2 and L1", [2]uint64{r.word64(shadow), r.registers().CR8}, [2]uint64{0x20, 0})
	r.reached(vmxFailed) // the threshold is above the priority now
	r.set(vmcs.FieldPrimaryControls, primary)
	r.wantExit(vmcs.ExitReasonVMCALL)
	want(r.rig, "L1's priority", r.registers().CR8, 2)
}

// vmxCutEvent: an event whose delivery meets a fault of L1's goes to L1, and is not delivered again.
func vmxCutEvent(r *vmxRig) {
	const entry, event = vmxPT + idtBase>>12*8, vmcs.EventValid | vmcs.EventTypeSoftInt | vector
	r.startL2(func(a *asm.Asm) { a.Int(vector) })
	r.write64(entry, 0)
	r.wantExit(vmcs.ExitReasonEPTViolation)
	r.wantField("the event cut short", vmcs.FieldIDTVectoringInfo, event)
	r.write64(entry, idtBase|eptPage)
	r.set(vmcs.FieldEntryInterruptionInfo, event)
	r.set(vmcs.FieldEntryInstructionLength, r.field(vmcs.FieldExitInstructionLength))
	r.wantExit(vmcs.ExitReasonVMCALL)
	want(r.rig, "interrupts", r.count(vector), 1)
}

// vmxNMI: an NMI goes to L2, or is an exit after which L1 has NMIs blocked.
func vmxNMI(r *vmxRig) {
	r.startL2(func(a *asm.Asm) { mark(a, 1) })
	r.reached(1)
	r.area().PostNMI()
	r.wantExit(vmcs.ExitReasonVMCALL)
	r.add(vmcs.FieldPinBasedControls, vmcs.PinNMIExiting|vmcs.PinVirtualNMIs)
	r.set(vmcs.FieldGuestRIP, vmxL2Code)
	r.reached(1)
	r.area().PostNMI()
	r.wantExit(vmcs.ExitReasonExceptionNMI)
	r.wantField("event", vmcs.FieldExitInterruptionInfo, vmcs.EventValid|vmcs.EventTypeNMI|x86.VectorNMI)
	want(r.rig, "NMIs delivered", r.count(x86.VectorNMI), 1)
	want(r.rig, "blocking in L1", r.registers().Interrupt.NMIBlocked, true)
	r.add(vmcs.FieldPrimaryControls, vmcs.PrimaryNMIWindowExiting)
	r.wantExit(vmcs.ExitReasonNMIWindow)
}

// vmxINIT: INIT is an exit in L2, and waits in L1 until VMXOFF.
func vmxINIT(r *vmxRig) {
	r.afterExit = func(a *asm.Asm) {
		mark(a, 3)
		a.Vmxoff()
	}
	r.startL2(markTwice)
	r.reached(1)
	r.area().Request.Or(vcpu.RequestINIT)
	r.wantExit(vmcs.ExitReasonINIT)
	r.area().Request.Or(vcpu.RequestINIT)
	r.reached(3)
	r.next(vcpu.KindINIT)
}

// vmxRaised: an exception of the owner meets L1's bitmap before it changes CR2.
func vmxRaised(r *vmxRig) {
	fault := func(code uint32) {
		r.must(r.cpus[0].Inject(vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorPF, HasError: true, ErrorCode: code, CR2: uint64(code) << 12}), "Inject")
	}
	r.startL2(markTwice)
	r.set(vmcs.FieldPageFaultMask, x86.PFWrite)
	r.reached(1)
	fault(x86.PFPresent)
	r.reached(2)
	fault(x86.PFWrite)
	r.wantExit(vmcs.ExitReasonExceptionNMI)
	r.wantField("error code", vmcs.FieldExitInterruptionError, x86.PFWrite)
	r.wantField("address", vmcs.FieldExitQualification, x86.PFWrite<<12)
	want(r.rig, "CR2", r.registers().CR2, x86.PFPresent<<12)
}

// vmxSingleStep: the trap after an emulated instruction meets L1's bitmap before it changes DR6. L2's pages
// are mapped first, since Bochs also traps after an EPT violation.
func vmxSingleStep(r *vmxRig) {
	r.startL2(func(a *asm.Asm) { mark(a, 1) })
	r.reached(1)
	r.wantExit(vmcs.ExitReasonVMCALL)
	r.set(vmcs.FieldExceptionBitmap, 1<<x86.VectorDB)
	r.set(vmcs.FieldGuestRIP, vmxL2Code+2)
	r.add(vmcs.FieldGuestRFLAGS, x86.FlagTF)
	r.next(vcpu.KindPIO)
	r.wantExit(vmcs.ExitReasonExceptionNMI)
	r.wantField("L2's RIP", vmcs.FieldGuestRIP, vmxL2Code+4)
	r.wantField("qualification", vmcs.FieldExitQualification, x86.DR6BS)
	want(r.rig, "DR6.BS", r.registers().DR6&x86.DR6BS, 0)
}

func vmxTripleFault(r *vmxRig) {
	r.startL2((*asm.Asm).Ud2)
	r.set(vmcs.FieldGuestIDTRLimit, 0)
	r.wantExit(vmcs.ExitReasonTripleFault)
}

// vmxTimer: the preemption timer ends an L2 that spins and one that is halted, and not early.
func vmxTimer(r *vmxRig) {
	r.startL2(spin)
	r.add(vmcs.FieldPinBasedControls, vmcs.PinPreemptionTimer)
	r.add(vmcs.FieldExitControls, vmcs.ExitSavePreemptionTimer)
	ticks := r.env.TSCHz / 100
	for _, activity := range []uint64{vmcs.ActivityActive, vmcs.ActivityHLT} {
		r.set(vmcs.FieldGuestActivity, activity)
		r.set(vmcs.FieldPreemptionTimer, ticks>>(r.capability(vmcs.MSRMisc)&31))
		began := r.env.TSC()
		r.wantExit(vmcs.ExitReasonPreemptionTimer)
		want(r.rig, "an early exit", r.env.TSC()-began < ticks, false)
		r.wantField("the timer", vmcs.FieldPreemptionTimer, 0)
		r.wantField("activity", vmcs.FieldGuestActivity, activity)
	}
}
