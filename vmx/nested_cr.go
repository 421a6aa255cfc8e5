package vmx

// This file is part of the loop in the nucleus. It handles the control registers in VMX operation.
//
// The emulator in hv knows nothing of L1's masks, so the processor executes L2's writes, mode switches included.
// regCR0Shadow and regCR4Shadow hold L2's true values. The hardware VMCS gets them merged with L1's read shadows.

import (
	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// hiddenCR0 has the bits in which the processor's CR0 may differ from L2's. alwaysCR4 has the same for CR4.
const hiddenCR0 = cachingCR0 | x86.CR0NE

// merge takes the bits of mask from a, and the others from b.
func merge(mask, a, b uint64) uint64 { return a&mask | b&^mask }

// loadMode sets the registers as a VM entry or exit does, which keeps CR0.CD and CR0.NW.
func (n *nestedMem) loadMode(cr0, cr3, cr4, efer uint64) {
	r := &n.regs
	r[regCR0], r[regCR3], r[regCR4] = cr0&(x86.CR0Valid&^cachingCR0)|alwaysCR0, cr3, cr4|alwaysCR4
	r[regCR0Shadow], r[regCR4Shadow] = merge(cachingCR0, r[regCR0Shadow], r[regCR0]), cr4
	wasLive := n.syscallLive()
	n.setEFER(efer)
	switch n.syscallLive() {
	case wasLive:
	case true:
		exchangeSyscall(&n.hostSyscall, &n.syscall)
	default:
		exchangeSyscall(&n.syscall, &n.hostSyscall)
	}
}

// noteMode updates the copies of CR0, CR4 and EFER.LMA after L2 has run, since L2 can change them without an exit.
func (n *nestedMem) noteMode() {
	r := &n.regs
	n.fetch(partCR)
	r[regCR0Shadow] = merge(hiddenCR0, r[regCR0Shadow], r[regCR0])
	r[regCR4Shadow] = merge(alwaysCR4, r[regCR4Shadow], r[regCR4])
	efer := r[regEFER] &^ x86.EFERLMA
	if efer&x86.EFERLME != 0 && r[regCR0]&x86.CR0PG != 0 {
		efer |= x86.EFERLMA
	}
	if efer != r[regEFER] {
		n.setEFER(efer)
		n.changed(partMode)
	}
}

func (n *nestedMem) writeReadShadows() {
	v := &n.v12
	vmwrite(uint64(vmcs.FieldCR0ReadShadow), merge(v.CR0Mask, v.CR0Shadow, n.regs[regCR0Shadow]))
	vmwrite(uint64(vmcs.FieldCR4ReadShadow), merge(v.CR4Mask, v.CR4Shadow, n.regs[regCR4Shadow]))
}

// The type and the number in the exit qualification of a MOV to these registers.
const movToCR0, movToCR4 = 0, 4

// crAccess returns the type and the register number of the last exit's access, and the value if it is a MOV to that
// register.
func (n *nestedMem) crAccess() (access, value uint64) {
	q := vmread(uint64(vmcs.FieldExitQualification))
	value = n.gpr(q >> crRegShift & crRegMask)
	if !n.code64() {
		value = uint64(uint32(value))
	}
	return q & (crTypeMask<<crTypeShift | crNumberMask), value
}

// clearsFixedBit reports whether L1 writes a value that VMX operation does not allow.
func (n *nestedMem) clearsFixedBit() bool {
	access, value := n.crAccess()
	return access == movToCR0 && !vmcs12.ValidCR0(value) || access == movToCR4 && !n.caps.ValidCR4(value)
}

// exitL2CR handles L2's access to a control register. If L1's masks caused the exit, it is reflected. The host's masks
// cause an exit only for a MOV that changes a hidden bit. That bit goes to the read shadow, and L2 repeats the MOV,
// which then does not exit.
func (n *nestedMem) exitL2CR() {
	v, valid := &n.v12, false
	switch access, value := n.crAccess(); {
	case access == movToCR0 && (value^v.CR0Shadow)&v.CR0Mask == 0:
		cr0 := &n.regs[regCR0Shadow]
		value = merge(v.CR0Mask, *cr0, value)
		if valid = v.ValidGuestCR0(value) && value&cachingCR0 != x86.CR0NW; valid {
			*cr0 = merge(hiddenCR0, value, *cr0)
		}
	case access == movToCR4 && (value^v.CR4Shadow)&v.CR4Mask == 0:
		cr4 := &n.regs[regCR4Shadow]
		value = merge(v.CR4Mask, *cr4, value)
		if valid = n.caps.ValidCR4(value); valid {
			*cr4 = merge(alwaysCR4, value, *cr4)
		}
	default:
		n.reflect()
		return
	}
	n.changed(partMode)
	if !valid {
		n.raise(x86.VectorGP, true, 0)
	}
}
