package hvtest

import (
	"slices"

	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
	"ringo/x86/vmcs"
)

func vmxCases() []Case {
	both := func(name string, run func(*vmxRig)) []Case { return nestedCases("vmx", name, withVMX(run)) }
	plain := func(name string, run func(*vmxRig)) []Case { return both(name, run)[:1] }
	enlightened := slices.Concat(both("enlightened", vmxEnlightened), plain("rewritten", vmxRewritten))
	for _, c := range enlightened {
		c.nesting.enlightened = true
	}
	return slices.Concat(
		both("switch", vmxSwitch), both("instructions", vmxInstructions), both("operands", vmxOperands), plain("invalid", vmxInvalid),
		both("ports", vmxPorts), both("msrs", vmxMSRs), both("msr-lists", vmxLists), both("cr", vmxMasks), both("mode", vmxModeSwitch),
		both("faults", vmxFaults), both("flush", vmxFlush), both("no-ept", vmxWithoutEPT), both("device", vmxDeviceMemory),
		both("interrupt", vmxInterrupt), both("passed-interrupt", vmxPassedInterrupt), both("injection", vmxInjection),
		both("tpr", vmxTaskPriority), both("cut-event", vmxCutEvent), both("nmi", vmxNMI), both("init", vmxINIT),
		both("exception", vmxRaised), both("shutdown", vmxTripleFault), both("timer", vmxTimer),
		plain("x2apic", vmxVirtualAPIC), plain("single-step", vmxSingleStep), plain("dirty", vmxDirty), plain("deadline", vmxDeadline), plain("random", vmxRandom), enlightened,
		plain("holes", vmxHoles), plain("refused-list", vmxRefusedList),
	)
}

// vmxSwitch: each level sees its own registers, and none of the bits that the host forces.
func vmxSwitch(r *vmxRig) {
	r.startL2(func(a *asm.Asm) {
		a.Mov(asm.RBX, asm.CR4)
		a.Cpuid()
		a.Rdtsc()
	})
	cr4 := r.fields[vmcs.FieldGuestCR4] &^ x86.CR4MCE
	r.set(vmcs.FieldGuestCR4, cr4)
	r.set(vmcs.FieldTSCOffset+1, 1<<30)
	r.add(vmcs.FieldPrimaryControls, vmcs.PrimaryUseTSCOffsetting)
	r.wantExit(vmcs.ExitReasonCPUID)
	r.wantField("L2's RIP", vmcs.FieldGuestRIP, vmxL2Code+3)
	r.wantField("L2's CR4", vmcs.FieldGuestCR4, cr4)
	want(r.rig, "CR4 as L2 reads it", r.area().GPR[x86.RBX], cr4)
	want(r.rig, "L1's RSP", r.area().GPR[x86.RSP], stackTop)
	r.skip()
	r.wantExit(vmcs.ExitReasonVMCALL)
	want(r.rig, "the top of L2's TSC", r.area().GPR[x86.RDX]>>28, 4)
	want(r.rig, "reflected exits", r.area().ReflectedExits, 2)
}

// vmxInstructions: the flags and the error of each failure, and a VMCS that leaves the processor and returns.
func vmxInstructions(r *vmxRig) {
	const invalid = 0xFF // VMfailInvalid
	var errors []vmcs.InstructionError
	r.startL1(func(a *asm.Asm) {
		gives := func(e vmcs.InstructionError) {
			done := a.Unique("done")
			errors = append(errors, e)
			a.Mov(asm.EAX, asm.Imm(invalid))
			a.Jcc(asm.B, done)
			a.Mov(asm.EAX, asm.Imm(0))
			a.Jcc(asm.NE, done)
			a.Mov(asm.EAX, asm.Imm(vmcs.FieldInstructionError))
			a.Vmread(asm.RAX, asm.RAX)
			a.Label(done)
			a.Out(asm.Imm(markPort), asm.AL)
		}
		on := func(instruction func(asm.Mem), address int64, e vmcs.InstructionError) {
			instruction(pointerTo(a, address))
			gives(e)
		}
		write := func(f vmcs.Field, e vmcs.InstructionError) {
			a.Mov(asm.ECX, asm.Imm(f))
			a.Vmwrite(asm.RCX, asm.RSP)
			gives(e)
		}
		on(a.Vmxon, vmxSpare, invalid)
		on(a.Vmxon, vmxRegion, 0)
		write(vmcs.FieldGuestRIP, invalid)
		on(a.Vmptrld, vmxVMCS, 0)
		on(a.Vmxon, vmxRegion, vmcs.ErrorVMXONInRoot)
		on(a.Vmptrld, vmxSpare, vmcs.ErrorRevision)
		on(a.Vmptrld, vmxVMCS+8, vmcs.ErrorVMPTRLDAddress)
		on(a.Vmptrld, vmxRegion, vmcs.ErrorVMPTRLDOfVMXON)
		on(a.Vmclear, -x86.PageSize4K, vmcs.ErrorVMCLEARAddress)
		on(a.Vmclear, vmxRegion, vmcs.ErrorVMCLEAROfVMXON)
		write(vmcs.FieldPostedDescriptor, vmcs.ErrorUnsupportedField)
		write(vmcs.FieldExitReason, vmcs.ErrorReadOnlyField)
		write(vmcs.FieldGuestRIP, 0)
		on(func(m asm.Mem) { a.Invept(asm.RCX, m) }, vmxEPTP, vmcs.ErrorInvalidation)
		on(a.Vmclear, vmxVMCS, 0)
		write(vmcs.FieldGuestRIP, invalid)
		on(a.Vmptrld, vmxVMCS, 0)
		a.Vmread(asm.RBX, asm.RCX)
		a.Vmresume()
		gives(vmcs.ErrorNotLaunched)
	})
	for _, e := range errors {
		r.reached(uint8(e))
	}
	want(r.rig, "the field after VMCLEAR and VMPTRLD", r.area().GPR[x86.RBX], stackTop)
}

// vmxOperands: a memory operand may cross pages, and faults as any other.
func vmxOperands(r *vmxRig) {
	faults := map[uint8]uint64{}
	r.startL1(func(a *asm.Asm) {
		raises := func(vector uint8) {
			mark(a, 0)
			faults[vector] = a.Here()
		}
		a.Vmptrst(asm.Abs(scratch))
		raises(x86.VectorUD)
		a.Vmxon(pointerTo(a, vmxRegion))
		a.Vmptrst(asm.Abs(vmxSpare - 3))
		a.Vmptrst(asm.Abs(1 << 30))
		raises(x86.VectorPF)
		a.Pop(asm.RBX)
		a.Mov(asm.EAX, asm.Imm(x86.CR4PAE))
		a.Mov(asm.CR4, asm.RAX)
		raises(x86.VectorGP)
		mark(a, 1)
	})
	for vector, at := range faults {
		r.gate(mode64, uint64(vector), at)
	}
	r.reached(1)
	want(r.rig, "the stored pointer", [2]uint64{r.word64(vmxSpare - 8), r.word64(vmxSpare)}, [2]uint64{0xFF_FFFF << 40, 1<<40 - 1})
	want(r.rig, "CR2 and the error code", [2]uint64{r.registers().CR2, r.area().GPR[x86.RBX]}, [2]uint64{1 << 30, x86.PFWrite})
}

// vmxPorts: a port that L1 passes is the VM's, and one byte of an access is enough for an exit.
func vmxPorts(r *vmxRig) {
	r.startL2(func(a *asm.Asm) {
		mark(a, 1)
		a.Mov(asm.EDX, asm.Imm(0x7FFF))
		a.In(asm.AX, asm.DX)
	})
	r.add(vmcs.FieldPrimaryControls, vmcs.PrimaryUseIOBitmaps|vmcs.PrimaryUnconditionalIO)
	r.setBit(vmxIOBitmaps, 0x8000)
	r.reached(1)
	want(r.rig, "in L2", r.nester(0).InL2(), true)
	r.wantExit(vmcs.ExitReasonIO)
	r.wantField("qualification", vmcs.FieldExitQualification, 0x7FFF_0009)
}

// vmxMSRs: L1 can intercept an MSR that the host passes, and cannot pass one that the host intercepts.
func vmxMSRs(r *vmxRig) {
	r.startL2(func(a *asm.Asm) {
		a.Mov(asm.ECX, asm.Imm(x86.MSRFeatureControl))
		a.Wrmsr()
		a.Mov(asm.ECX, asm.Imm(x86.MSRPAT))
		a.Rdmsr()
		a.Wrmsr()
	})
	r.setBit(vmxMSRBitmap+0x800, x86.MSRPAT)
	want(r.rig, "MSR", r.next(vcpu.KindWRMSR).MSR, x86.MSRFeatureControl)
	r.wantExit(vmcs.ExitReasonWRMSR)
}

// vmxLists: the owner serves what the backend does not. A failure ends the entry, or at an exit L1 itself.
func vmxLists(r *vmxRig) {
	const entryLoad, exitStore, exitLoad, owners = vmxSpare, scratch, vmxAPICPage, 0x1234
	r.startL2(func(*asm.Asm) {})
	r.write64(entryLoad, x86.MSRLSTAR, 2, owners, 3)
	r.write64(exitStore, x86.MSRLSTAR, 0, owners, 0)
	r.write64(exitLoad, x86.MSRLSTAR, 1)
	for f, v := range map[vmcs.Field]uint64{
		vmcs.FieldEntryMSRLoadAddr: entryLoad, vmcs.FieldExitMSRStoreAddr: exitStore, vmcs.FieldExitMSRLoadAddr: exitLoad,
		vmcs.FieldEntryMSRLoadCount: 2, vmcs.FieldExitMSRStoreCount: 2, vmcs.FieldExitMSRLoadCount: 1,
	} {
		r.set(f, v)
	}
	want(r.rig, "the loaded value", r.next(vcpu.KindWRMSR).Data, 3)
	r.next(vcpu.KindRDMSR).Data = 4
	r.wantExit(vmcs.ExitReasonVMCALL)
	want(r.rig, "stored values, and L1's LSTAR", [3]uint64{r.word64(exitStore + 8), r.word64(exitStore + 24), r.registers().LSTAR}, [3]uint64{2, 4, 1})

	r.next(vcpu.KindWRMSR)
	r.faultMSR(0)
	r.wantReason(vmcs.EntryFailure | uint64(vmcs.ExitReasonMSRLoading))
	r.wantField("the failed entry", vmcs.FieldExitQualification, 2)

	r.write64(entryLoad+8, 1<<63)
	r.write64(exitLoad+8, 1<<63)
	r.next(vcpu.KindShutdown)
}

// vmxRefusedList: an entry that only the processor refuses loads no MSR.
func vmxRefusedList(r *vmxRig) {
	r.startL2(func(*asm.Asm) {})
	r.write64(vmxSpare, x86.MSRLSTAR, 2)
	r.set(vmcs.FieldEntryMSRLoadAddr, vmxSpare)
	r.set(vmcs.FieldEntryMSRLoadCount, 1)
	r.set(vmcs.FieldGuestRFLAGS, 0)
	r.wantReason(vmcs.EntryFailure | uint64(vmcs.ExitReasonInvalidGuestState))
	want(r.rig, "LSTAR", r.registers().LSTAR, 0)
}

// vmxMasks: L2 reads L1's shadow, and its write of a bit that the host hides keeps those that L1 owns.
func vmxMasks(r *vmxRig) {
	r.startL2(func(a *asm.Asm) {
		a.Mov(asm.RBX, asm.CR4)
		a.Xor(asm.RBX, asm.Imm(x86.CR4MCE|x86.CR4PSE))
		a.Mov(asm.CR4, asm.RBX)
		a.Mov(asm.RCX, asm.CR4)
		a.Or(asm.RBX, asm.Imm(x86.CR4VMXE))
		a.Mov(asm.CR4, asm.RBX)
		a.Or(asm.RCX, asm.Imm(x86.CR4SMEP))
		a.Mov(asm.CR4, asm.RCX)
	})
	const owned = x86.CR4VMXE | x86.CR4PAE
	cr4 := r.fields[vmcs.FieldGuestCR4] ^ (x86.CR4MCE | x86.CR4PSE)
	r.set(vmcs.FieldCR4Mask, owned)
	r.set(vmcs.FieldExceptionBitmap, 1<<x86.VectorGP)
	r.wantExit(vmcs.ExitReasonCR)
	r.wantField("L2's CR4", vmcs.FieldGuestCR4, cr4)
	want(r.rig, "CR4 as L2 reads it", r.area().GPR[x86.RCX], cr4&^owned)
	r.skip()
	r.wantExit(vmcs.ExitReasonExceptionNMI) // the VM has no SMEP
}

// vmxModeSwitch: an unrestricted L2 enters long mode without an exit.
func vmxModeSwitch(r *vmxRig) {
	r.startL2(func(a *asm.Asm) {
		a.Bits(asm.Bits32)
		a.Mov(asm.EAX, asm.CR0)
		a.Bts(asm.EAX, asm.Imm(31))
		a.Mov(asm.CR0, asm.EAX)
		mark(a, 1)
	})
	entry := r.fields[vmcs.FieldEntryControls]
	r.add(vmcs.FieldSecondaryControls, vmcs.SecondaryUnrestrictedGuest)
	r.set(vmcs.FieldEntryControls, entry&^vmcs.EntryIA32eGuest)
	r.set(vmcs.FieldGuestCR0, state(mode32).CR0)
	r.set(vmcs.FieldGuestCSAccessRights, uint64(state(mode32).Seg[x86.CS].Attr))
	r.reached(1)
	r.wantExit(vmcs.ExitReasonVMCALL)
	r.wantField("entry controls", vmcs.FieldEntryControls, entry)
	r.wantField("EFER", vmcs.FieldGuestEFER, state(mode64).EFER)
}

func vmxFaults(r *vmxRig) {
	const read, write, final, accessed, dirty = 1, 2, 3 << 7, 1 << 8, 1 << 9
	r.startL2(func(a *asm.Asm) {
		a.Mov(asm.EBX, asm.Abs(vmxAlias+8))
		a.Mov(asm.Abs(vmxAlias+8).Dword(), asm.Imm(7))
	})
	flags := uint64(0)
	if r.capability(vmcs.MSREPTVPID)&vmcs.CapEPTAccessed != 0 {
		flags = accessed | dirty
		r.add(vmcs.FieldEPTP, vmcs.EPTPAccessed)
	}
	r.write64(vmxAliasAt, scratch|eptPage&^read)
	r.wantExit(vmcs.ExitReasonEPTMisconfiguration)
	for _, c := range [][2]uint64{{0, final | read}, {scratch | eptPage&^write, final | write | 5<<3}} {
		r.write64(vmxAliasAt, c[0])
		r.wantExit(vmcs.ExitReasonEPTViolation)
		r.wantField("qualification", vmcs.FieldExitQualification, c[1])
		r.wantField("physical address", vmcs.FieldGuestPhysicalAddress, vmxAlias+8)
		r.wantField("linear address", vmcs.FieldGuestLinearAddress, vmxAlias+8)
	}
	want(r.rig, "flags after a read", r.word64(vmxAliasAt)&(accessed|dirty), flags&accessed)
	r.write64(vmxAliasAt, scratch|eptPage)
	r.wantExit(vmcs.ExitReasonVMCALL)
	want(r.rig, "entry after a write", r.word64(vmxAliasAt), scratch|eptPage|flags)
	want(r.rig, "the written word", r.word32(scratch+8), 7)
}

// vmxFlush: a change of L1's table shows after INVEPT. L2 makes the change.
func vmxFlush(r *vmxRig) {
	r.beforeEntry = func(a *asm.Asm) {
		a.Mov(asm.R14, asm.Imm(1))
		a.Invept(asm.R14, pointerTo(a, vmxEPTP))
	}
	r.startL2(func(a *asm.Asm) {
		a.Mov(asm.EBX, asm.Abs(vmxAlias))
		a.Xor(asm.Abs(vmxAliasAt).Dword(), asm.Imm(scratch^vmxSpare))
	})
	r.write64(vmxSpare, 1)
	for i := range uint64(4) {
		r.set(vmcs.FieldGuestRIP, vmxL2Code)
		r.wantExit(vmcs.ExitReasonVMCALL)
		want(r.rig, "the word behind the alias", r.area().GPR[x86.RBX], i%2)
	}
}

// vmxWithoutEPT: L2 has the VM's addresses, and its PAE paging gets its top entries from memory.
func vmxWithoutEPT(r *vmxRig) {
	r.startL2(func(a *asm.Asm) {
		a.Bits(asm.Bits32)
		a.Mov(asm.Abs(scratch).Dword(), asm.Imm(7))
		a.Mov(asm.EAX, asm.Abs(1<<30))
	})
	r.write64(vmxRoot, 0)
	r.write64(vmxSpare, pdBase|x86.PTEPresent)
	r.set(vmcs.FieldSecondaryControls, 0)
	r.set(vmcs.FieldEntryControls, r.fields[vmcs.FieldEntryControls]&^vmcs.EntryIA32eGuest)
	r.set(vmcs.FieldGuestCSAccessRights, uint64(state(mode32).Seg[x86.CS].Attr))
	r.set(vmcs.FieldGuestCR3, vmxSpare)
	r.set(vmcs.FieldExceptionBitmap, 1<<x86.VectorPF)
	r.wantExit(vmcs.ExitReasonExceptionNMI)
	r.wantField("address", vmcs.FieldExitQualification, 1<<30)
	want(r.rig, "the written word", r.word32(scratch), 7)
}

// vmxDeviceMemory: L2's access to a device that L1 has mapped for it comes with the VM's address.
func vmxDeviceMemory(r *vmxRig) {
	r.startL2(func(a *asm.Asm) { a.Mov(asm.Abs(vmxDevice+4), asm.EAX) })
	e := r.next(vcpu.KindStage2)
	want(r.rig, "address", e.GPA, deviceBase+4)
	want(r.rig, "a write of L2", e.Write && !e.Control && r.nester(0).InL2(), true)
}

// vmxDirty: a dirty log has L2's writes by the VM's addresses, with and without L1's EPT.
func vmxDirty(r *vmxRig) {
	const large, moved = eptPage | 1<<7, x86.PageSize2M / x86.PageSize4K
	l := newLogged(r.rig, true)
	l.space.AttachShadow(r.shadow)
	r.startL2(writePages)
	r.write64(vmxPT-x86.PageSize4K+loggedBase>>21*8, loggedBase+x86.PageSize2M|large)
	r.must(l.log.Start(), "Start")
	for _, c := range [][2]uint64{{vmcs.SecondaryEPT, moved}, {0, 0}} {
		for range 3 {
			r.set(vmcs.FieldSecondaryControls, c[0])
			r.set(vmcs.FieldGuestRIP, vmxL2Code)
			l.writes(3, 5)
			l.reported(c[1]+3, 5)
			r.endRound()
		}
	}
}

// Fields of the enlightened VMCS at vmxVMCS, by Hyper-V's specification.
const (
	evmcsPin        = vmxVMCS + 0x5C
	evmcsSecondary  = vmxVMCS + 0x64
	evmcsExitReason = vmxVMCS + 0x2B4
	evmcsPrimary    = vmxVMCS + 0x314
	evmcsRIP        = vmxVMCS + 0x330
)

// enlighten runs L2 up to a first CPUID, and then makes its VMCS an enlightened one; both have one layout.
func (r *vmxRig) enlighten(code func(*asm.Asm)) {
	r.afterExit = func(a *asm.Asm) {
		a.Vmclear(pointerTo(a, vmxVMCS))
		mark(a, 1)
	}
	r.startL2(func(a *asm.Asm) {
		a.Cpuid()
		code(a)
	})
	r.wantExit(vmcs.ExitReasonCPUID)
	r.reached(1)
	r.area().EOIAssist = vmxSpare | 1
	r.write64(vmxSpare+0x28, 1, vmxVMCS)
	r.write64(vmxVMCS, 1)
	r.write64(evmcsRIP, vmxL2Code+2)
}

func vmxEnlightened(r *vmxRig) {
	r.enlighten(func(a *asm.Asm) { mark(a, 2) })
	r.reached(2)
	r.wantExit(vmcs.ExitReasonVMCALL)
	want(r.rig, "exit reason", r.word32(evmcsExitReason), uint32(vmcs.ExitReasonVMCALL))
	want(r.rig, "L2's RIP", r.word64(evmcsRIP), vmxL2Code+6)
}
