package vmx

// This file is part of the loop in the nucleus: a guest's SPEC_CTRL.
//
// A guest whose value asks for nothing beyond what stands there anyway runs with that: most
// write it once, to restrict indirect branches, which a host with enhanced IBRS does too.
// The others get their own with each VM entry, and the host's comes back with each exit, by
// the lists of MSRs that the processor goes through; only they pay for that.

import (
	"ringo/x86"
	"ringo/x86/vmcs"
)

// listEntry is an entry of such a list (SDM volume 3C, table "Format of an MSR Entry").
type listEntry struct {
	index, _ uint32
	value    uint64
}

// specMany is how many changes of SPEC_CTRL a guest makes before it makes them without an
// exit: some kernels change it in every system call.
const specMany = 16

// specCtrlBits returns the bits of SPEC_CTRL that guests may use.
func (p *processor) specCtrlBits() (bits uint64) {
	if p.ibpb {
		bits |= x86.SpecCtrlIBRS
	}
	if p.stibp {
		bits |= x86.SpecCtrlSTIBP
	}
	if p.ssbd {
		bits |= x86.SpecCtrlSSBD
	}
	return bits | p.later
}

// passCommands passes writes of the commands that the processor has: they concern only
// who makes them.
func (p *processor) passCommands(bitmap []byte) {
	if p.ibpb {
		passWrite(bitmap, x86.MSRPredCmd)
	}
	if p.flushCmd {
		passWrite(bitmap, x86.MSRFlushCmd)
	}
}

// setSpecCtrl gives the guest a value that it has written or brings along.
func (c *vcpuMem) setSpecCtrl(v uint64) {
	taken := v & c.specMask
	if c.specOn != 0 {
		c.guestSpec.value = taken
		return
	}
	if v != c.specCtrl {
		c.specCtrl = v
		c.specWrites++
	}
	if c.specMask != 0 && (taken&^c.specPlain != 0 || c.specWrites > specMany) {
		c.guestSpec.value = taken
		c.specOn, c.specDue = 1, 1
	}
}

// guestSpecCtrl is the guest's value. After an exit the processor has stored it.
func (c *vcpuMem) guestSpecCtrl() uint64 {
	if c.specOn != 0 {
		return c.guestSpec.value
	}
	return c.specCtrl
}

// passSpecCtrl has the processor exchange SPEC_CTRL from the next entry on. The VMCS is
// current.
func (c *vcpuMem) passSpecCtrl() {
	c.specDue = 0
	vmwrite(uint64(vmcs.FieldExitMSRStoreAddr), c.specPA)
	vmwrite(uint64(vmcs.FieldEntryMSRLoadAddr), c.specPA)
	vmwrite(uint64(vmcs.FieldExitMSRLoadAddr), c.specPA+16)
	vmwrite(uint64(vmcs.FieldExitMSRStoreCount), 1)
	vmwrite(uint64(vmcs.FieldEntryMSRLoadCount), 1)
	vmwrite(uint64(vmcs.FieldExitMSRLoadCount), 1)
	vmwrite(uint64(vmcs.FieldMSRBitmaps), c.msrBitmap())
}

// msrBitmap is the address of the bitmap for the next entry.
func (c *vcpuMem) msrBitmap() uint64 {
	at := c.bitmapPA
	if c.modeIn == modeX2APIC {
		at += bitmapSize
	}
	if c.specOn != 0 {
		at += 2 * bitmapSize
	}
	return at
}
