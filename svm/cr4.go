package svm

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/x86"
)

// ownersCR4 are the bits of CR4 whose change depends on other registers: the owner of
// the vCPU checks that.
const ownersCR4 = x86.CR4PAE | x86.CR4LA57 | x86.CR4PCIDE

// exitCR4 is part of the loop in the nucleus. It finishes a MOV to CR4 where the
// processor says which register it is from; kernels flush the TLB in this way.
func (c *vcpuMem) exitCR4() (nucleus.Verdict, bool) {
	info := c.vmcb.Control.ExitInfo1
	if c.features&(featureDecode|featureNRIP) != featureDecode|featureNRIP || info&crMOV == 0 {
		return nucleus.VerdictExit, true
	}
	s, v := &c.vmcb.Save, c.area.GPR[info&crRegMask]
	switch info & crRegMask { // the VMCB has these
	case x86.RAX:
		v = s.RAX
	case x86.RSP:
		v = s.RSP
	}
	if !c.writeCR4(v) {
		return nucleus.VerdictExit, true
	}
	c.area.CountFast(vcpu.KindCR)
	c.stepOver(c.vmcb.Control.NRIP)
	return 0, false
}

// writeCR4 sets CR4 to a value that the guest may set without asking. It reports false,
// and has done nothing, if the owner has to look at it.
func (c *vcpuMem) writeCR4(v uint64) bool {
	s := &c.vmcb.Save
	if s.EFER&x86.EFERLMA == 0 || s.CS.Attrib&attribL == 0 {
		v = uint64(uint32(v)) // of a 32-bit register
	}
	if v&^c.area.VMArea().CR4 != 0 || (v^s.CR4)&ownersCR4 != 0 {
		return false
	}
	c.setCR4(v)
	c.asid.asid = 0 // the guest's own translations end, global ones too
	return true
}

// setCR4 gives CR4 the guest's value, but for MCE, which is always on: without it a
// machine check would shut the processor down while the guest runs. A guest that has
// it off is stopped where it reads CR4, and does not see that.
func (c *vcpuMem) setCR4(v uint64) {
	ctl := &c.vmcb.Control
	c.vmcb.Save.CR4 = v | x86.CR4MCE
	c.hiddenCR4 = ^v & x86.CR4MCE
	reads := uint16(0)
	if c.hiddenCR4 != 0 {
		reads = InterceptCR4Read
	}
	if ctl.InterceptCRRead != reads {
		ctl.InterceptCRRead = reads
		ctl.dirty(CleanI)
	}
	ctl.dirty(CleanCRx)
}

// cr4 is CR4 as the guest has set it.
func (c *vcpuMem) cr4() uint64 { return c.vmcb.Save.CR4 &^ c.hiddenCR4 }
