package hvtest

// This file is a minimal hypervisor for AMD-V. Its code only repeats VMRUN; a case reads and writes its VMCB in
// between. The numbers come from APM volume 2, appendices B and C, and not from package svm, which they test.

import (
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
)

// L1's memory. Its nested table maps all RAM one to one, the device page too, and svmAlias to scratch.
const (
	svmL2Code  = 0xA000
	svmSpare   = 0xB000
	svmVMCB    = 0x14000
	svmIOPM    = 0x15000
	svmMSRPM   = 0x18000
	svmRoot    = 0x1A000
	svmPDPT    = 0x1B000
	svmPD      = 0x1C000
	svmPT      = 0x1D000
	svmHSave   = 0x1E000
	svmAlias   = 0x10_0000
	svmDevice  = 0x10_1000
	svmAliasAt = svmPT + svmAlias>>12*8 // its entry

	nptAll = x86.PTEPresent | x86.PTEWrite | x86.PTEUser
)

// Fields of L1's VMCB.
const (
	vmcbIOPM      = svmVMCB + 0x40
	vmcbMSRPM     = svmVMCB + 0x48
	vmcbTSCOffset = svmVMCB + 0x50
	vmcbASID      = svmVMCB + 0x58 // and TLB_CONTROL
	vmcbVIntr     = svmVMCB + 0x60
	vmcbExitCode  = svmVMCB + 0x70
	vmcbInfo1     = svmVMCB + 0x78
	vmcbInfo2     = svmVMCB + 0x80
	vmcbIntInfo   = svmVMCB + 0x88
	vmcbNPEnable  = svmVMCB + 0x90
	vmcbEventInj  = svmVMCB + 0xA8
	vmcbNCR3      = svmVMCB + 0xB0
	vmcbAssists   = svmVMCB + 0xB8
	vmcbNRIP      = svmVMCB + 0xC8
	vmcbES        = svmVMCB + 0x400
	vmcbEFER      = svmVMCB + 0x4D0
	vmcbCR4       = svmVMCB + 0x548
	vmcbCR0       = svmVMCB + 0x558
	vmcbRFLAGS    = svmVMCB + 0x570
	vmcbRIP       = svmVMCB + 0x578
	vmcbRSP       = svmVMCB + 0x5D8
	vmcbRAX       = svmVMCB + 0x5F8
	vmcbLSTAR     = svmVMCB + 0x608
	vmcbCR2       = svmVMCB + 0x640
	vmcbPAT       = svmVMCB + 0x668

	vIRQ, vIgnoreTPR, vIntrMasking = 1 << 8, 1 << 20, 1 << 24
	eventValid                     = 1 << 31
)

// Exit codes, which are the numbers of their intercept bits too.
const (
	svmException = 0x40
	svmINTR      = 0x60
	svmNMI       = 0x61
	svmINIT      = 0x63
	svmVINTR     = 0x64
	svmCPUID     = 0x72
	svmIOIO      = 0x7B
	svmMSR       = 0x7C
	svmShutdown  = 0x7F
	svmVMRUN     = 0x80
	svmVMMCALL   = 0x81
	svmNPF       = 0x400
	svmInvalid   = ^uint64(0)
)

// svmExited is L1's mark behind each VMRUN. It then takes its pending events, and enters L2 again with IF set.
const svmExited = 0xE0

// startSVM prepares L1 to run l2 in 64-bit mode, with the rig's tables and handlers.
func (r *rig) startSVM(l2 func(*asm.Asm)) {
	r.startSVMHost(func(a *asm.Asm) {
		a.Label("enter")
		a.Clgi()
		a.Sti()
		a.Mov(asm.EAX, asm.Imm(svmVMCB))
		a.Vmrun()
		mark(a, svmExited)
		a.Stgi()
		a.Nop()
		a.Jmp("enter")
	})
	a := asm.New(asm.Bits64, svmL2Code)
	l2(a)
	a.Vmmcall()
	p, err := a.Bytes()
	r.must(err, "assembling L2")
	r.write(svmL2Code, p)

	r.write64(svmRoot, svmPDPT|nptAll)
	r.write64(svmPDPT, svmPD|nptAll)
	r.write64(svmPD, svmPT|nptAll)
	for gpa := uint64(0); gpa < ramSize; gpa += x86.PageSize4K {
		r.write64(svmPT+gpa>>12*8, gpa|nptAll)
	}
	r.write64(svmAliasAt, scratch|nptAll, deviceBase|nptAll)
	r.resetVMCB()
}

// startSVMHost starts code with SVM turned on.
func (r *rig) startSVMHost(code func(*asm.Asm)) {
	r.start(mode64, code)
	r.enableAPIC()
	s := state(mode64)
	s.EFER |= x86.EFERSVME
	r.must(r.cpus[0].Load(x86.GroupCR, s), "Load")
	want(r, "WRMSR VM_HSAVE_PA", r.nester(0).WriteMSR(x86.MSRVMHSavePA, svmHSave), vcpu.MSRDone)
}

func (r *rig) resetVMCB() {
	const (
		limit = 0xFFFF_FFFF << 32
		code  = selCode | 0xA9B<<16 | limit
		data  = selData | 0xC93<<16 | limit
	)
	s := state(mode64)
	r.write(svmVMCB, make([]byte, x86.PageSize4K))
	r.intercept(svmVMRUN, svmVMMCALL, svmShutdown)
	r.write64(vmcbIOPM, svmIOPM, svmMSRPM, 0, 1, vIntrMasking)
	r.write64(vmcbNPEnable, 1)
	r.write64(vmcbNCR3, svmRoot)
	r.write64(vmcbES, data, 0, code, 0, data, 0, data, 0)
	r.write64(vmcbES+0x60, uint64(s.GDTR.Limit)<<32, gdtBase, 0, 0, uint64(s.IDTR.Limit)<<32, idtBase)
	r.write64(vmcbEFER, s.EFER|x86.EFERSVME)
	r.write64(vmcbCR4, s.CR4, s.CR3, s.CR0, s.DR7, s.DR6, s.RFLAGS, svmL2Code)
	r.write64(vmcbRSP, stackTop-0x800)
	r.write64(vmcbPAT, x86.PATDefault)
}

func (r *rig) intercept(codes ...uint64) {
	for _, code := range codes {
		r.setBit(svmVMCB, code)
	}
}

func (r *rig) setBit(base, bit uint64) {
	at := base + bit/64*8
	r.write64(at, r.word64(at)|1<<(bit%64))
}

// wantSVMExit expects L1 to get an exit next.
func (r *rig) wantSVMExit(code uint64) {
	r.t.Helper()
	r.reached(svmExited)
	if got := r.word64(vmcbExitCode); got != code {
		r.t.Fatalf("L1 got exit %#x (%#x, %#x) at L2's RIP %#x; want %#x", got, r.word64(vmcbInfo1), r.word64(vmcbInfo2), r.word64(vmcbRIP), code)
	}
}

// skipL2 moves L2 behind an instruction of n bytes.
func (r *rig) skipL2(n uint64) { r.write64(vmcbRIP, r.word64(vmcbRIP)+n) }
