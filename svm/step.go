package svm

// This file is part of the loop in the nucleus: the single step over an instruction that defers an
// event, which is the one in an interrupt shadow, or the IRET that ends an NMI handler.
//
// The step sets TF, which the guest must never store. So whatever stores or replaces RFLAGS is
// intercepted meanwhile: PUSHF, POPF, INT n, any exception, and SYSCALL, as #UD. The step is then given
// up, and the event comes before that instruction. No such instruction needs the shadow: each uses a
// stack that must be valid already, or enters the kernel.

import "ringo/x86"

const (
	stepIntercepts = InterceptPUSHF | InterceptPOPF | InterceptINTn // Linux: none
	allExceptions  = 1<<32 - 1
)

// stepState is a single step in progress, with the values that it has replaced.
type stepState struct {
	on         uint8
	iret       uint8 // the instruction is IRET, which loads TF itself
	exceptions uint32
	tf, sce    uint64
}

// startStep makes #DB end the next instruction.
func (c *vcpuMem) startStep() {
	if c.step.on != 0 {
		return
	}
	ctl, save := &c.vmcb.Control, &c.vmcb.Save
	c.step = stepState{on: 1, tf: save.RFLAGS & x86.FlagTF, exceptions: ctl.InterceptException}
	if c.nmi.inIRET(save.RIP) {
		c.step.iret = 1
	}
	if save.CPL != 0 { // a kernel needs the bit for SYSRET
		c.step.sce = save.EFER & x86.EFERSCE
		save.EFER &^= x86.EFERSCE
	}
	save.RFLAGS |= x86.FlagTF
	ctl.InterceptMisc1 |= stepIntercepts
	ctl.InterceptException = allExceptions
	ctl.dirty(CleanI | CleanCRx)
}

// endStep undoes it after any exit; completed says that the instruction did
// complete. It reports whether a #DB that ended it was for the guest as well.
func (c *vcpuMem) endStep(completed bool) (guests bool) {
	ctl, save, step := &c.vmcb.Control, &c.vmcb.Save, c.step
	c.step = stepState{}
	save.EFER |= step.sce
	ctl.InterceptMisc1 &^= stepIntercepts
	ctl.InterceptException = step.exceptions
	ctl.dirty(CleanI | CleanCRx)
	if !completed || step.iret == 0 {
		save.RFLAGS = save.RFLAGS&^x86.FlagTF | step.tf
	}
	if !completed {
		return true
	}
	if step.tf == 0 {
		save.DR6 &^= x86.DR6BS
		ctl.dirty(CleanDRx)
	}
	return save.DR6&(x86.DR6B0|x86.DR6B1|x86.DR6B2|x86.DR6B3|x86.DR6BS|x86.DR6BT) != 0
}

// cancelStep ends a step whose instruction has not completed. If the exit is one of the step's own intercepts, the
// event is no longer deferred, and the exit is treated as an open interrupt window.
func (c *vcpuMem) cancelStep() {
	c.endStep(false)
	ctl := &c.vmcb.Control
	code := ExitCode(ctl.ExitCode)
	exception := code >= ExitExcp && code < ExitExcp+32 && code != ExitExcp+x86.VectorMC
	if exception || code == ExitPUSHF || code == ExitPOPF || code == ExitSWINT {
		ctl.InterruptShadow &^= ShadowActive
		c.nmi.iret = 0
		ctl.ExitCode, ctl.ExitIntInfo = uint64(ExitVINTR), 0
	}
}
