package hvtest

// This file is a minimal hypervisor for VT-x. In each round it writes the fields that a case has set,
// enters L2, reads the fields of vmxWatched, and marks vmxExited. It uses AL and R13 to R15.

import (
	"slices"

	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/asm"
	"ringo/x86/vmcs"
)

// L1's memory. Its EPT maps all RAM one to one, the device page too, and vmxAlias to scratch.
const (
	vmxL2Code    = 0xA000
	vmxSpare     = 0xB000
	vmxWrites    = 0xC000 // pairs of a field and its value, up to the field -1
	vmxReads     = 0xD000 // the same
	vmxOperand   = 0xDF00
	vmxHostRIP   = codeBase + 0x800
	vmxRegion    = 0x14000
	vmxVMCS      = 0x15000
	vmxIOBitmaps = 0x16000
	vmxMSRBitmap = 0x18000
	vmxAPICPage  = 0x19000
	vmxRoot      = 0x1A000
	vmxPT        = 0x1D000
	vmxAlias     = 0x10_0000
	vmxDevice    = 0x10_1000
	vmxAliasAt   = vmxPT + vmxAlias>>12*8 // its entry
	vmxL2Stack   = stackTop - 0x800

	eptRWX  = 7
	eptPage = eptRWX | 6<<3
	vmxEPTP = vmxRoot | vmcs.EPTPWalk4 | vmcs.EPTPWriteBack

	vmxExited, vmxFailed = 0xE0, 0xE1 // marks
)

var vmxWatched = []vmcs.Field{
	vmcs.FieldInstructionError, vmcs.FieldExitReason, vmcs.FieldExitQualification, vmcs.FieldExitInstructionLength,
	vmcs.FieldExitInterruptionInfo, vmcs.FieldExitInterruptionError, vmcs.FieldIDTVectoringInfo, vmcs.FieldEntryInterruptionInfo,
	vmcs.FieldGuestPhysicalAddress, vmcs.FieldGuestLinearAddress, vmcs.FieldEntryControls, vmcs.FieldPreemptionTimer,
	vmcs.FieldGuestRIP, vmcs.FieldGuestRSP, vmcs.FieldGuestCR0, vmcs.FieldGuestCR4, vmcs.FieldGuestEFER, vmcs.FieldGuestActivity,
}

// vmxRig is a rig that runs that hypervisor.
type vmxRig struct {
	*rig
	fields map[vmcs.Field]uint64 // as last set
	writes uint64                // in the list
	// beforeEntry and afterExit add code to L1.
	beforeEntry, afterExit func(*asm.Asm)
}

func withVMX(run func(*vmxRig)) func(*rig) {
	return func(r *rig) {
		none := func(*asm.Asm) {}
		run(&vmxRig{rig: r, fields: map[vmcs.Field]uint64{}, beforeEntry: none, afterExit: none})
	}
}

func (r *vmxRig) capability(msr uint32) uint64 {
	v, result := r.nester(0).ReadMSR(msr)
	want(r.rig, "the result of RDMSR", result, vcpu.MSRDone)
	return v
}

// startL1 starts code with CR4.VMXE set, and with a revision in the two regions.
func (r *vmxRig) startL1(code func(*asm.Asm)) {
	r.start(mode64, code)
	s := r.registers()
	s.CR4 |= x86.CR4VMXE
	r.must(r.cpus[0].Load(x86.GroupCR, s), "Load")
	r.enableAPIC()
	r.write64(vmxRegion, r.capability(vmcs.MSRBasic)&vmcs.BasicRevision)
	r.write64(vmxVMCS, r.word64(vmxRegion))
}

// pointerTo returns a memory operand that holds v.
func pointerTo(a *asm.Asm, v int64) asm.Mem {
	a.Mov(asm.Abs(vmxOperand).Qword(), asm.Imm(v))
	return asm.Abs(vmxOperand)
}

// eachField runs an instruction for each pair of a list, with the field in R14.
func eachField(a *asm.Asm, list int64, instruction func(value asm.Mem)) {
	next, done := a.Unique("field"), a.Unique("fields")
	a.Mov(asm.R13, asm.Imm(0))
	a.Label(next)
	a.Mov(asm.R14, asm.Abs(list).Plus(asm.R13, 8))
	a.Cmp(asm.R14, asm.Imm(-1))
	a.Jcc(asm.E, done)
	instruction(asm.Abs(list+8).Plus(asm.R13, 8))
	a.Add(asm.R13, asm.Imm(2))
	a.Jmp(next)
	a.Label(done)
}

func (r *vmxRig) hypervisor(a *asm.Asm) {
	read := func(value asm.Mem) { a.Vmread(value, asm.R14) }
	a.Vmxon(pointerTo(a, vmxRegion))
	a.Vmclear(pointerTo(a, vmxVMCS))
	a.Vmptrld(asm.Abs(vmxOperand))
	a.Label("round")
	eachField(a, vmxWrites, func(value asm.Mem) { a.Vmwrite(asm.R14, value) })
	r.beforeEntry(a)
	a.Vmresume()
	a.Mov(asm.R14, asm.Imm(vmcs.FieldInstructionError))
	a.Vmread(asm.R15, asm.R14)
	a.Cmp(asm.R15, asm.Imm(vmcs.ErrorNotLaunched))
	a.Jcc(asm.NE, "failed")
	a.Vmlaunch()
	a.Label("failed")
	eachField(a, vmxReads, read)
	mark(a, vmxFailed)
	a.Jmp("round")
	a.Pad(vmxHostRIP-codeBase, 0xCC)
	eachField(a, vmxReads, read)
	mark(a, vmxExited)
	r.afterExit(a)
	a.Jmp("round")
}

// startL2 starts the hypervisor with a guest in its own mode, whose code ends in VMCALL. It uses EPT and a
// VPID, and intercepts only what it must.
func (r *vmxRig) startL2(code func(*asm.Asm)) {
	r.startL1(r.hypervisor)
	a := asm.New(asm.Bits64, vmxL2Code)
	code(a)
	a.Vmcall()
	p, err := a.Bytes()
	r.must(err, "assembling L2")
	r.write(vmxL2Code, p)
	for table := uint64(vmxRoot); table < vmxPT; table += x86.PageSize4K {
		r.write64(table, table+x86.PageSize4K|eptRWX)
	}
	for gpa := uint64(0); gpa < ramSize; gpa += x86.PageSize4K {
		r.write64(vmxPT+gpa>>12*8, gpa|eptPage)
	}
	r.write64(vmxAliasAt, scratch|eptPage, deviceBase|eptPage)
	for i, f := range vmxWatched {
		r.write64(vmxReads+16*uint64(i), uint64(f), 0, ^uint64(0))
	}
	r.setDefaults()
}

func (r *vmxRig) setDefaults() {
	s, fixed := r.registers(), func(msr uint32) uint64 { return r.capability(msr) & (1<<32 - 1) }
	for f, v := range map[vmcs.Field]uint64{
		vmcs.FieldPinBasedControls:  fixed(vmcs.MSRTruePinBased),
		vmcs.FieldPrimaryControls:   fixed(vmcs.MSRTruePrimary) | vmcs.PrimarySecondaryControls | vmcs.PrimaryUseMSRBitmaps,
		vmcs.FieldSecondaryControls: vmcs.SecondaryEPT | vmcs.SecondaryVPID,
		vmcs.FieldExitControls:      fixed(vmcs.MSRTrueExit) | vmcs.ExitHostAddressSpace | vmcs.ExitSaveEFER,
		vmcs.FieldEntryControls:     fixed(vmcs.MSRTrueEntry) | vmcs.EntryIA32eGuest,

		vmcs.FieldEPTP: vmxEPTP, vmcs.FieldVPID: 1, vmcs.FieldMSRBitmaps: vmxMSRBitmap, vmcs.FieldVirtualAPICAddr: vmxAPICPage,
		vmcs.FieldIOBitmapA: vmxIOBitmaps, vmcs.FieldIOBitmapB: vmxIOBitmaps + x86.PageSize4K, vmcs.FieldVMCSLinkPointer: ^uint64(0),

		vmcs.FieldHostCR0: s.CR0, vmcs.FieldHostCR3: s.CR3, vmcs.FieldHostCR4: s.CR4, vmcs.FieldHostRIP: vmxHostRIP,
		vmcs.FieldHostRSP: stackTop, vmcs.FieldHostGDTRBase: gdtBase, vmcs.FieldHostIDTRBase: idtBase,
		vmcs.FieldHostCSSelector: selCode, vmcs.FieldHostSSSelector: selData, vmcs.FieldHostTRSelector: selData + 8,

		vmcs.FieldGuestCR0: s.CR0, vmcs.FieldGuestCR3: s.CR3, vmcs.FieldGuestCR4: s.CR4, vmcs.FieldGuestRIP: vmxL2Code,
		vmcs.FieldGuestRSP: vmxL2Stack, vmcs.FieldGuestRFLAGS: x86.FlagReserved1, vmcs.FieldGuestGDTRBase: gdtBase,
		vmcs.FieldGuestGDTRLimit: 0xFF, vmcs.FieldGuestIDTRBase: idtBase, vmcs.FieldGuestIDTRLimit: 0xFFF,
	} {
		r.set(f, v)
	}
	s.Seg[x86.TR].Attr = x86.AttrP | x86.TypeTSSBusy
	for i, seg := range s.Seg {
		r.set(vmcs.FieldGuestESSelector+vmcs.Field(2*i), uint64(seg.Selector))
		r.set(vmcs.FieldGuestESLimit+vmcs.Field(2*i), uint64(seg.Limit))
		r.set(vmcs.FieldGuestESAccessRights+vmcs.Field(2*i), uint64(seg.Attr))
	}
}

// set has L1 write a field before its next entry, and add sets bits in one.
func (r *vmxRig) set(f vmcs.Field, v uint64) {
	r.fields[f] = v
	r.write64(vmxWrites+16*r.writes, uint64(f), v, ^uint64(0))
	r.writes++
}

func (r *vmxRig) add(f vmcs.Field, bits uint64) { r.set(f, r.fields[f]|bits) }

// field is what L1 has read after the last exit.
func (r *vmxRig) field(f vmcs.Field) uint64 {
	return r.word64(vmxReads + 16*uint64(slices.Index(vmxWatched, f)) + 8)
}

func (r *vmxRig) wantField(what string, f vmcs.Field, v uint64) {
	r.t.Helper()
	want(r.rig, what, r.field(f), v)
}

// endRound empties the list of writes.
func (r *vmxRig) endRound() {
	r.writes = 0
	r.write64(vmxWrites, ^uint64(0))
}

// wantExit expects L1 to get an exit.
func (r *vmxRig) wantExit(reason vmcs.ExitReason) { r.wantReason(uint64(reason)) }

func (r *vmxRig) wantReason(reason uint64) {
	r.t.Helper()
	r.reached(vmxExited)
	r.endRound()
	if r.field(vmcs.FieldExitReason) != reason {
		r.t.Fatalf("L1's exit is %#x with qualification %#x at %#x; want %#x",
			r.field(vmcs.FieldExitReason), r.field(vmcs.FieldExitQualification), r.field(vmcs.FieldGuestRIP), reason)
	}
}

// skip moves L2 past the instruction of the last exit.
func (r *vmxRig) skip() {
	r.set(vmcs.FieldGuestRIP, r.field(vmcs.FieldGuestRIP)+r.field(vmcs.FieldExitInstructionLength))
}

// registers returns the registers of the running level.
func (r *vmxRig) registers() *x86.State {
	s := new(x86.State)
	r.must(r.cpus[0].Store(x86.GroupAll&^x86.GroupTSC, s), "Store")
	return s
}
