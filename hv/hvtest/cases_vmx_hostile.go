package hvtest

import (
	"maps"
	"math/rand/v2"
	"slices"

	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
	"ringo/x86/vmcs"
)

// vmxInvalid: an entry fails as on a processor that has only what the capability MSRs say.
func vmxInvalid(r *vmxRig) {
	const controls, host, guest = vmcs.ErrorControls, vmcs.ErrorHostState, 0
	r.startL2(func(*asm.Asm) {})
	r.wantExit(vmcs.ExitReasonVMCALL)
	for _, bad := range []struct {
		field vmcs.Field
		flip  uint64
		error vmcs.InstructionError
	}{
		{vmcs.FieldPinBasedControls, vmcs.PinPostedInterrupts, controls},
		{vmcs.FieldSecondaryControls, vmcs.SecondaryVirtualizeAPIC, controls},
		{vmcs.FieldEPTP, 1 << nestedPhysBits, controls},
		{vmcs.FieldMSRBitmaps, 8, controls},
		{vmcs.FieldEntryMSRLoadCount, 513, controls},
		{vmcs.FieldEntryInterruptionInfo, vmcs.EventValid | vmcs.EventTypeException | x86.VectorGP, controls},
		{vmcs.FieldHostRIP, 1 << 63, host},
		{vmcs.FieldHostCR4, x86.CR4SMEP, host},
		{vmcs.FieldGuestCR4, x86.CR4SMEP, guest},
		{vmcs.FieldGuestActivity, 3, guest},
		{vmcs.FieldVMCSLinkPointer, ^uint64(vmxSpare), guest},
		{vmcs.FieldGuestCSAccessRights, x86.AttrP, guest},
		{vmcs.FieldEntryInterruptionInfo, vmcs.EventValid | vector, guest}, // IF is clear
	} {
		good := r.fields[bad.field]
		r.set(bad.field, good^bad.flip)
		if bad.error == guest {
			r.wantReason(vmcs.EntryFailure | uint64(vmcs.ExitReasonInvalidGuestState))
		} else {
			r.reached(vmxFailed)
			r.endRound()
			r.wantField("error", vmcs.FieldInstructionError, uint64(bad.error))
		}
		r.set(bad.field, good)
	}
	r.wantExit(vmcs.ExitReasonVMCALL)
	want(r.rig, "interrupts", r.count(vector), 0)
}

// vmxDeadline: nothing that L1 leaves out or L2 masks keeps the CPU.
func vmxDeadline(r *vmxRig) {
	r.startL2(func(a *asm.Asm) {
		mark(a, 1)
		spin(a)
	})
	r.reached(1)
	r.vm.Area().RunUntil.Store(r.env.TSC() + r.env.TSCHz/100)
	r.next(vcpu.KindDeadline)
	r.vm.Area().RunUntil.Store(0)
	r.after(r.leaveRunning)
	r.next(vcpu.KindKick)
	want(r.rig, "exits to L1", r.area().ReflectedExits, 0)
}

// vmxRandom inverts bits of any field. Whatever L1 and L2 do then, the processor refuses none of the
// host's entries, for which Run would fail.
func vmxRandom(r *vmxRig) {
	r.startL2(func(*asm.Asm) {})
	for _, f := range []vmcs.Field{
		vmcs.FieldEntryInterruptionInfo, vmcs.FieldGuestInterruptibility, vmcs.FieldGuestPendingDebug, vmcs.FieldGuestActivity,
		vmcs.FieldTPRThreshold, vmcs.FieldExitMSRLoadCount, vmcs.FieldHostGSBase, vmcs.FieldHostSysenterEIP,
	} {
		r.set(f, 0)
	}
	fields := slices.Sorted(maps.Keys(r.fields))
	first := r.registers()
	writes := r.writes
	random := rand.New(rand.NewPCG(1, 2))
	for range 100 {
		for i := range uint64(3) {
			f := fields[random.IntN(len(fields))]
			r.write64(vmxWrites+16*(writes+i), uint64(f), r.fields[f]^1<<random.IntN(8<<random.IntN(4)), ^uint64(0))
		}
		r.vm.Area().RunUntil.Store(r.env.TSC() + r.env.TSCHz/1000)
		if e := r.run(0); e.Kind == vcpu.KindUnknown {
			r.t.Fatalf("exit %s", vcpu.NameOf(r.cpus[0], e))
		}
		r.nester(0).ResetNesting(false)
		r.must(r.cpus[0].Load(x86.GroupAll&^x86.GroupTSC, first), "Load")
		*r.exits[0] = vcpu.Exit{}
	}
	want(r.rig, "some entries were accepted", r.area().ReflectedExits != 0, true)
}

// vmxRewritten: a second vCPU inverts the controls of an enlightened VMCS and the MSR bitmap all the time.
// Each entry is refused or runs L2, whose write of an MSR always reaches L1 or the owner.
func vmxRewritten(r *vmxRig) {
	r.addCPU()
	r.startCPU(1, mode64, func(a *asm.Asm) {
		a.Label("again")
		for _, field := range [][2]int64{
			{evmcsPin, vmcs.PinPostedInterrupts}, {evmcsSecondary, vmcs.SecondaryVirtualizeX2APIC}, {evmcsSecondary, vmcs.SecondaryEPT},
			{evmcsPrimary, vmcs.PrimaryUseMSRBitmaps}, {vmxMSRBitmap + 0x800 + x86.MSRFeatureControl/8, -1},
		} {
			a.Or(asm.Abs(field[0]).Dword(), asm.Imm(field[1]))
			a.Pause()
			a.And(asm.Abs(field[0]).Dword(), asm.Imm(^field[1]))
		}
		a.Or(asm.Abs(evmcsPrimary).Dword(), asm.Imm(vmcs.PrimaryUseMSRBitmaps))
		a.Jmp("again")
	})
	r.enlighten(func(a *asm.Asm) {
		a.Mov(asm.ECX, asm.Imm(x86.MSRFeatureControl))
		a.Wrmsr()
	})
	r.background(1)
	for range 100 {
		r.write64(evmcsRIP, vmxL2Code+2)
		switch e := r.run(0); {
		case e.Kind == vcpu.KindWRMSR:
			r.wantExit(vmcs.ExitReasonVMCALL)
			r.reached(1)
		case e.Data == vmxExited:
			r.wantField("exit", vmcs.FieldExitReason, uint64(vmcs.ExitReasonWRMSR))
			r.reached(1)
		default:
			want(r.rig, "mark", e.Data, vmxFailed)
		}
	}
}
