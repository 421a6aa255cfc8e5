package hvtest

import (
	"slices"

	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
)

func svmCases() []Case {
	both := func(name string, run func(*rig)) []Case { return nestedCases("svm", name, run) }
	return slices.Concat(
		both("switch", svmSwitch), both("invalid", svmInvalidState), both("vmload", svmLoadSave), both("ports", svmPorts),
		both("msrs", svmMSRs), both("faults", svmFaults), both("flush", svmFlush), both("no-npt", svmWithoutPaging),
		both("device", svmDeviceMemory), both("interrupt", svmInterrupt), both("passed-interrupt", svmPassedInterrupt),
		both("injection", svmInjection), both("virtual-interrupt", svmVirtualInterrupt), both("cut-event", svmCutEvent),
		both("nmi", svmNMIExit), both("init", svmINITExit), both("exception", svmRaised), both("shutdown", svmTripleFault),
		[]Case{nestedCase("svm", "disabled", svmDisabled), nestedCase("svm", "deadline", svmDeadline), nestedCase("svm", "rewritten", svmRewritten)},
		[]Case{nestedCase("svm", "holes", svmHoles)},
	)
}

// svmSwitch: each level sees its own registers, and none of the bits that the host forces.
func svmSwitch(r *rig) {
	r.startSVM(func(a *asm.Asm) {
		a.Inc(asm.RAX)
		a.Cpuid()
		a.Rdtsc()
	})
	cr0, cr4 := r.word64(vmcbCR0)|x86.CR0CD, r.word64(vmcbCR4)&^x86.CR4MCE
	r.write64(vmcbCR0, cr0)
	r.write64(vmcbCR4, cr4)
	r.write64(vmcbRAX, 41)
	r.write64(vmcbTSCOffset, 1<<62)
	r.intercept(svmCPUID)
	r.wantSVMExit(svmCPUID)
	want(r, "L2's RAX", r.word64(vmcbRAX), 42)
	want(r, "L2's RIP", r.word64(vmcbRIP), svmL2Code+3)
	want(r, "L2's CR0", r.word64(vmcbCR0), cr0)
	want(r, "L2's CR4", r.word64(vmcbCR4), cr4)
	want(r, "L1's RSP", r.area().GPR[x86.RSP], stackTop)
	if slices.Contains(r.b.Caps().Nested, "nrip_save") {
		want(r, "next RIP", r.word64(vmcbNRIP), svmL2Code+5)
	}
	r.skipL2(2)
	r.wantSVMExit(svmVMMCALL)
	want(r, "the top of L2's TSC", r.area().GPR[x86.RDX]>>28, 4)
	want(r, "reflected exits", r.area().ReflectedExits, 2)
}

func svmDisabled(r *rig) {
	r.start(mode64, func(a *asm.Asm) {
		a.Clgi()
		mark(a, 1)
	})
	r.gate(mode64, x86.VectorUD, codeBase+3)
	r.reached(1)
	if r.area().GPR[x86.RSP] == stackTop {
		r.t.Fatalf("CLGI has raised no #UD without EFER.SVME")
	}
}

func svmInvalidState(r *rig) {
	r.startSVM(func(*asm.Asm) {})
	for _, bad := range [][2]uint64{
		{vmcbASID, 0}, {svmVMCB + 0x10, 0}, {vmcbEFER, x86.EFERLME | x86.EFERLMA}, {vmcbCR4, 0},
		{vmcbCR4, x86.CR4PAE | x86.CR4SMAP}, {vmcbNCR3, 1 << nestedPhysBits}, {vmcbPAT, 2}, {vmcbEventInj, eventValid | 7<<8},
	} {
		r.write64(bad[0], bad[1])
		r.wantSVMExit(svmInvalid)
		r.resetVMCB()
	}
	r.wantSVMExit(svmVMMCALL)
}

// svmLoadSave: L2's VMLOAD and VMSAVE reach the VM's memory and not the host's, although L1 does not
// intercept them and asks for virtual VMLOAD (CVE-2021-3656).
func svmLoadSave(r *rig) {
	r.startSVM(func(a *asm.Asm) {
		a.Mov(asm.EAX, asm.Imm(svmSpare))
		a.Vmsave()
		a.Mov(asm.Abs(svmSpare+vmcbLSTAR-svmVMCB).Qword(), asm.Imm(0x1234))
		a.Vmload()
		a.Mov(asm.EAX, asm.Imm(svmVMCB))
		a.Vmsave()
	})
	r.write64(vmcbAssists, 2)
	r.wantSVMExit(svmVMMCALL)
	want(r, "saved LSTAR", r.word64(vmcbLSTAR), 0x1234)
	var s x86.State
	r.must(r.cpus[0].Store(x86.GroupSyscall, &s), "Store")
	want(r, "LSTAR, which both levels share", s.LSTAR, 0x1234)
}

// svmPorts: a port that L1 passes is the VM's, and one byte of an access is enough for an exit.
func svmPorts(r *rig) {
	r.startSVM(func(a *asm.Asm) {
		mark(a, 1)
		a.Mov(asm.EDX, asm.Imm(0x7FFF))
		a.In(asm.AX, asm.DX)
	})
	r.intercept(svmIOIO)
	r.setBit(svmIOPM, 0x8000)
	r.reached(1)
	want(r, "in L2", r.nester(0).InL2(), true)
	r.wantSVMExit(svmIOIO)
	want(r, "port", r.word64(vmcbInfo1)>>16, 0x7FFF)
}

// svmMSRs: L1 can intercept an MSR that the host passes, and cannot pass one that the host intercepts.
func svmMSRs(r *rig) {
	r.startSVM(func(a *asm.Asm) {
		a.Mov(asm.ECX, asm.Imm(x86.MSRVMHSavePA))
		a.Wrmsr()
		a.Mov(asm.ECX, asm.Imm(x86.MSRLSTAR))
		a.Rdmsr()
		a.Wrmsr()
	})
	r.intercept(svmMSR)
	r.setBit(svmMSRPM+0x800, x86.MSRLSTAR&0xFFF*2+1)
	want(r, "MSR", r.next(vcpu.KindWRMSR).MSR, x86.MSRVMHSavePA)
	r.wantSVMExit(svmMSR)
	want(r, "a write", r.word64(vmcbInfo1), 1)
}

func svmFaults(r *rig) {
	const final = 1<<32 | x86.PFUser
	r.startSVM(func(a *asm.Asm) {
		a.Mov(asm.EAX, asm.Abs(svmAlias+8))
		a.Mov(asm.Abs(svmAlias+8).Dword(), asm.Imm(7))
	})
	for _, c := range [][2]uint64{
		{0, final},
		{scratch | nptAll | 1<<51, final | x86.PFPresent | x86.PFReserved},
		{scratch | nptAll&^x86.PTEUser, final | x86.PFPresent},
		{scratch | nptAll&^x86.PTEWrite, final | x86.PFPresent | x86.PFWrite},
	} {
		r.write64(svmAliasAt, c[0])
		r.wantSVMExit(svmNPF)
		want(r, "error code", r.word64(vmcbInfo1), c[1])
		want(r, "address", r.word64(vmcbInfo2), svmAlias+8)
	}
	want(r, "flags after a read", r.word64(svmAliasAt)&(x86.PTEAccessed|x86.PTEDirty), x86.PTEAccessed)
	r.write64(svmAliasAt, scratch|nptAll)
	r.wantSVMExit(svmVMMCALL)
	want(r, "entry after a write", r.word64(svmAliasAt), scratch|nptAll|x86.PTEAccessed|x86.PTEDirty)
	want(r, "the written word", r.word32(scratch+8), 7)
}

// svmFlush: a change of L1's table shows after a flush, and under a new ASID. L2 makes the change.
func svmFlush(r *rig) {
	r.startSVM(func(a *asm.Asm) {
		a.Mov(asm.EAX, asm.Abs(svmAlias))
		a.Xor(asm.Abs(svmAliasAt).Dword(), asm.Imm(scratch^svmSpare))
	})
	r.write64(svmSpare, 1)
	for i, asid := range []uint64{1, 2, 2 | 3<<32, 2 | 1<<32, 3} {
		r.write64(vmcbASID, asid)
		r.write64(vmcbRIP, svmL2Code)
		r.wantSVMExit(svmVMMCALL)
		want(r, "the word behind the alias", r.word64(vmcbRAX), uint64(i%2))
	}
}

func svmWithoutPaging(r *rig) {
	r.startSVM(func(a *asm.Asm) {
		a.Mov(asm.Abs(scratch).Dword(), asm.Imm(7))
		a.Mov(asm.EAX, asm.Abs(1<<30))
	})
	r.write64(vmcbNPEnable, 0)
	r.write64(svmRoot, 0)
	r.intercept(svmException + x86.VectorPF)
	r.wantSVMExit(svmException + x86.VectorPF)
	want(r, "address", r.word64(vmcbInfo2), 1<<30)
	want(r, "the written word", r.word32(scratch), 7)
}

// svmDeviceMemory: L2's access to a device that L1 has mapped for it comes with the VM's address.
func svmDeviceMemory(r *rig) {
	r.startSVM(func(a *asm.Asm) { a.Mov(asm.Abs(svmDevice+4), asm.EAX) })
	e := r.next(vcpu.KindStage2)
	want(r, "address", e.GPA, deviceBase+4)
	want(r, "a write of L2", e.Write && !e.Control && r.nester(0).InL2(), true)
}

// svmDeadline: nothing that L1 leaves out or L2 masks keeps the CPU.
func svmDeadline(r *rig) {
	r.startSVM(func(a *asm.Asm) {
		a.Clgi()
		mark(a, 1)
		spin(a)
	})
	r.write64(vmcbVIntr, 0)
	r.reached(1)
	r.vm.Area().RunUntil.Store(r.env.TSC() + r.env.TSCHz/100)
	r.next(vcpu.KindDeadline)
	r.vm.Area().RunUntil.Store(0)
	r.after(r.leaveRunning)
	r.next(vcpu.KindKick)
	want(r, "exits to L1", r.area().ReflectedExits, 0)
}

// svmRewritten: a second vCPU inverts controls all the time (CVE-2021-29657), AVIC's among them (CVE-2021-3653).
// Each entry is refused or runs L2, whose write of an MSR always reaches the owner.
func svmRewritten(r *rig) {
	r.addCPU()
	r.startCPU(1, mode64, func(a *asm.Asm) {
		a.Label("again")
		for _, field := range [][2]int64{{svmVMCB + 0x10, 1}, {svmVMCB + 0xC, 1 << 28}, {vmcbNPEnable, 7}, {vmcbVIntr, -1 << 24}, {vmcbAssists, 3}, {vmcbASID, 1}} {
			a.Xor(asm.Abs(field[0]).Dword(), asm.Imm(field[1]))
		}
		a.Pause()
		a.Jmp("again")
	})
	r.startSVM(func(a *asm.Asm) {
		a.Mov(asm.ECX, asm.Imm(x86.MSRVMHSavePA))
		a.Wrmsr()
	})
	r.background(1)
	for range 100 {
		r.write64(vmcbRIP, svmL2Code)
		if e := r.run(0); e.Kind == vcpu.KindWRMSR {
			r.wantSVMExit(svmVMMCALL)
		} else {
			want(r, "exit", e.Kind, vcpu.KindPIO)
			want(r, "exit code", r.word64(vmcbExitCode), svmInvalid)
		}
	}
}
