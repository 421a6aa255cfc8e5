package hvtest

import (
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/asm"
)

// markTwice is an L2 in which a case can post an event. It has IF clear.
func markTwice(a *asm.Asm) {
	mark(a, 1)
	mark(a, 2)
}

// svmInterrupt: L1's interrupt ends L2 whatever that masks, and waits for STGI.
func svmInterrupt(r *rig) {
	r.startSVM(markTwice)
	r.intercept(svmINTR)
	r.reached(1)
	apic.SetIRR(r.area(), vector, false)
	r.wantSVMExit(svmINTR)
	want(r, "interrupts before STGI", r.count(vector), 0)
	r.reached(2)
	want(r, "interrupts", r.count(vector), 1)
}

// svmPassedInterrupt: without the intercept L2 takes it, by its own IF, and wakes for it. The host's
// window does not show in L1's VMCB.
func svmPassedInterrupt(r *rig) {
	r.startSVM(func(a *asm.Asm) {
		markTwice(a)
		a.Sti()
		a.Hlt()
	})
	r.write64(vmcbVIntr, 0)
	r.intercept(svmVINTR)
	r.reached(1)
	apic.SetIRR(r.area(), vector, false)
	r.reached(2)
	want(r, "interrupts with IF clear", r.count(vector), 0)
	r.wantSVMExit(svmVMMCALL)
	want(r, "interrupts", r.count(vector), 1)
	want(r, "V_IRQ", r.word64(vmcbVIntr), 0)
	want(r, "TF", r.word64(vmcbRFLAGS)&x86.FlagTF, 0)
}

// svmInjection: an injected event is delivered before L1's pending interrupt, which then ends even a
// handler that spins.
func svmInjection(r *rig) {
	const injected = 0x22
	r.startSVM(spin)
	r.startSVMHost(func(a *asm.Asm) {
		a.Clgi()
		a.Sti()
		a.Mov(asm.EAX, asm.Imm(svmVMCB))
		a.Vmrun()
		mark(a, svmExited)
	})
	r.gate(mode64, injected, svmL2Code)
	r.intercept(svmINTR)
	r.write64(vmcbEventInj, eventValid|injected)
	apic.SetIRR(r.area(), vector, false)
	r.wantSVMExit(svmINTR)
	want(r, "L2's RSP", r.word64(vmcbRSP), stackTop-0x800-5*8)
	want(r, "events left", (r.word64(vmcbIntInfo)|r.word64(vmcbEventInj))&eventValid, 0)
}

// svmVirtualInterrupt: L2 has a task priority of its own, which holds L1's virtual interrupt back.
func svmVirtualInterrupt(r *rig) {
	r.startSVM(func(a *asm.Asm) {
		a.Sti()
		a.Nop()
		mark(a, 1)
		a.Mov(asm.EAX, asm.Imm(1))
		a.Mov(asm.CR8, asm.RAX)
		a.Nop()
	})
	const control = vIntrMasking | 2<<16 | vector<<32
	r.write64(vmcbVIntr, control|vIRQ|3)
	r.reached(1)
	want(r, "interrupts at priority 3", r.count(vector), 0)
	r.wantSVMExit(svmVMMCALL)
	want(r, "interrupts", r.count(vector), 1)
	want(r, "V_IRQ and V_TPR", r.word64(vmcbVIntr), control|1)
	want(r, "L1's TPR", *r.area().APIC.Reg(vcpu.APICTPR), 0)

	r.write64(vmcbVIntr, control|vIRQ|vIgnoreTPR)
	r.intercept(svmVINTR)
	r.wantSVMExit(svmVINTR)
}

// svmCutEvent: an event whose delivery meets a fault of L1's goes to L1, and is not delivered again.
func svmCutEvent(r *rig) {
	const entry, event = svmPT + idtBase>>12*8, eventValid | vector
	r.startSVM(func(*asm.Asm) {})
	r.write64(entry, 0)
	r.write64(vmcbEventInj, event)
	r.wantSVMExit(svmNPF)
	want(r, "EXITINTINFO", r.word32(vmcbIntInfo), event)
	r.write64(entry, idtBase|nptAll)
	r.wantSVMExit(svmVMMCALL)
	want(r, "interrupts", r.count(vector), 0)
	r.write64(vmcbEventInj, event)
	r.wantSVMExit(svmVMMCALL)
	want(r, "interrupts after a second injection", r.count(vector), 1)
}

func svmNMIExit(r *rig) {
	r.startSVM(markTwice)
	r.intercept(svmNMI)
	r.reached(1)
	r.area().PostNMI()
	r.wantSVMExit(svmNMI)
	want(r, "NMIs before STGI", r.count(x86.VectorNMI), 0)
	r.reached(2)
	want(r, "NMIs", r.count(x86.VectorNMI), 1)
}

func svmINITExit(r *rig) {
	r.startSVM(markTwice)
	r.intercept(svmINIT)
	r.reached(1)
	r.area().Request.Or(vcpu.RequestINIT)
	r.wantSVMExit(svmINIT)
	r.next(vcpu.KindINIT)
}

// svmRaised: an exception of the owner meets L1's intercept before it changes CR2.
func svmRaised(r *rig) {
	fault := func(vector uint8) {
		r.must(r.cpus[0].Inject(vcpu.Event{Type: vcpu.EventException, Vector: vector, HasError: true, ErrorCode: 2, CR2: 0x1234}), "Inject")
	}
	r.startSVM(markTwice)
	r.intercept(svmException + x86.VectorPF)
	r.reached(1)
	fault(x86.VectorGP)
	r.reached(2)
	want(r, "#GP in L2", r.count(x86.VectorGP), 1)
	fault(x86.VectorPF)
	r.wantSVMExit(svmException + x86.VectorPF)
	want(r, "error code, address and CR2", [3]uint64{r.word64(vmcbInfo1), r.word64(vmcbInfo2), r.word64(vmcbCR2)}, [3]uint64{2, 0x1234, 0})
}

func svmTripleFault(r *rig) {
	r.startSVM(func(a *asm.Asm) {
		a.Lidt(asm.Abs(svmSpare))
		a.Ud2()
	})
	r.wantSVMExit(svmShutdown)
}
