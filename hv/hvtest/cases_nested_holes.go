package hvtest

// These cases give L1's processor addresses without RAM. It reads all ones there, and drops its writes.

import (
	"ringo/x86"
	"ringo/x86/asm"
	"ringo/x86/vmcs"
)

const noRAM = 1 << 34

// knowSlots lets the shadow tell RAM from holes, which takes a memory.Space.
func (r *rig) knowSlots() { newLogged(r, false).space.AttachShadow(r.shadow) }

func readLSTAR(a *asm.Asm) {
	a.Mov(asm.ECX, asm.Imm(x86.MSRLSTAR))
	a.Rdmsr()
}

func svmHoles(r *rig) {
	r.knowSlots()
	r.startSVM(readLSTAR)
	r.intercept(svmMSR)
	r.write64(vmcbMSRPM, noRAM)
	r.wantSVMExit(svmMSR)

	r.write64(vmcbNCR3, noRAM)
	r.wantSVMExit(svmNPF)
	want(r, "a reserved bit", r.word64(vmcbInfo1)&x86.PFReserved, x86.PFReserved)
}

func vmxHoles(r *vmxRig) {
	r.knowSlots()
	r.startL2(readLSTAR)
	r.set(vmcs.FieldMSRBitmaps+1, noRAM>>32)
	r.wantExit(vmcs.ExitReasonRDMSR)

	r.set(vmcs.FieldEPTP+1, noRAM>>32)
	r.wantExit(vmcs.ExitReasonEPTMisconfiguration)

	r.set(vmcs.FieldEntryMSRLoadAddr+1, noRAM>>32)
	r.set(vmcs.FieldEntryMSRLoadCount, 3)
	r.wantReason(vmcs.EntryFailure | uint64(vmcs.ExitReasonMSRLoading))
	r.wantField("the failed entry", vmcs.FieldExitQualification, 1)
}
