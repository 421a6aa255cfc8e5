package vmx

// This file is part of the loop in the nucleus. It uses VMCS shadowing (SDM volume 3C, section 25.10): the fields that
// L1 needs at most exits are in a shadow VMCS, where its VMREAD and VMWRITE cause no exit.

import (
	"ringo/vmx/vmcs12"
	"ringo/x86/vmcs"
)

// shadowedFields are the fields that L1 reads from the shadow VMCS. It may also write the first shadowWritable of them,
// which all have 32 bits or the natural width.
var shadowedFields = [...]vmcs.Field{
	vmcs.FieldGuestRIP, vmcs.FieldGuestRSP, vmcs.FieldGuestRFLAGS, vmcs.FieldGuestInterruptibility, vmcs.FieldGuestPendingDebug,
	vmcs.FieldPrimaryControls, vmcs.FieldTPRThreshold, vmcs.FieldPreemptionTimer,
	vmcs.FieldEntryInterruptionInfo, vmcs.FieldEntryExceptionErrorCode, vmcs.FieldEntryInstructionLength,

	vmcs.FieldExitReason, vmcs.FieldExitQualification, vmcs.FieldExitInstructionLength,
	vmcs.FieldExitInterruptionInfo, vmcs.FieldExitInterruptionError, vmcs.FieldIDTVectoringInfo,
	vmcs.FieldGuestPhysicalAddress, vmcs.FieldGuestLinearAddress,
	vmcs.FieldGuestCR0, vmcs.FieldGuestCR3, vmcs.FieldGuestCR4,
	vmcs.FieldGuestCSAccessRights, vmcs.FieldGuestSSAccessRights, vmcs.FieldGuestCSBase,
}

const shadowWritable = 11

// shadowField is a field with its place in a vmcs12.VMCS, for the assembly.
type shadowField struct {
	field        vmcs.Field
	offset, size uint16
}

var shadowed = func() (list [len(shadowedFields)]shadowField) {
	for i, f := range shadowedFields {
		p, _ := vmcs12.Find(uint64(f))
		list[i] = shadowField{f, p.Offset, p.Size}
	}
	return list
}()

// shadowing reports whether L1 runs with the shadow VMCS.
func (n *nestedMem) shadowing() bool { return n.shadowPA != 0 && n.hasCurrent && !n.enlightened }

// buildShadowing clears the shadow VMCS, and enters the VMREAD and VMWRITE bitmaps in a new VMCS.
func (c *vcpuMem) buildShadowing() {
	vmclear(&c.shadowPA)
	vmwrite(uint64(vmcs.FieldVMREADBitmap), c.vmcsPA+toVMREADBitmap)
	vmwrite(uint64(vmcs.FieldVMWRITEBitmap), c.vmcsPA+toVMWRITEBitmap)
}

// isShadowed reports whether the shadow VMCS has a field that vmcs12.Find knows.
func (n *nestedMem) isShadowed(f uint64) bool { return n.vmreadBitmap[f/8]>>(f%8)&1 == 0 }

// fillShadow copies from v12 to the shadow VMCS.
func (n *nestedMem) fillShadow() {
	n.shadowLive = true
	vmptrld(&n.shadowPA)
	vmwriteFields(&shadowed[0], len(shadowed), &n.v12)
	vmclear(&n.shadowPA)
	vmptrld(&n.vmcsPA)
}

// drainShadow copies what L1 may have written from the shadow VMCS back to v12.
func (n *nestedMem) drainShadow() {
	if !n.shadowLive {
		return
	}
	n.shadowLive = false
	vmptrld(&n.shadowPA)
	vmreadFields(&shadowed[0], shadowWritable, &n.v12)
	vmclear(&n.shadowPA)
	vmptrld(&n.vmcsPA)
}
