package svm

// This file is part of the loop in the nucleus.

import "ringo/x86"

// ownersCR4 are the bits of CR4 whose change depends on other registers: the owner of
// the vCPU checks that.
const ownersCR4 = x86.CR4PAE | x86.CR4LA57 | x86.CR4PCIDE

// writeCR4 sets CR4 to a value that the guest may set without asking. It reports false,
// and has done nothing, if the owner has to look at it.
func (c *vcpuMem) writeCR4(v uint64) bool {
	if v&^c.area.VMArea().CR4 != 0 || (v^c.vmcb.Save.CR4)&ownersCR4 != 0 {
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
	ctl.interceptCR(&ctl.InterceptCRRead, InterceptCR4Read, c.hiddenCR4 != 0)
	ctl.dirty(CleanCRx)
}

// cr4 returns CR4 as the guest has set it, without the bits that the host forces.
func (c *vcpuMem) cr4() uint64 { return c.vmcb.Save.CR4 &^ c.hiddenCR4 }
