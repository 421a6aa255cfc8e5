package svm

// This file is part of the loop in the nucleus.

import "ringo/x86"

const (
	// cachingCR0 are the bits that would turn the caches off while the guest runs.
	// Guest memory is write-back whatever they say.
	cachingCR0 = x86.CR0CD | x86.CR0NW
	// ownersCR0 are the bits whose change is left to the owner of the vCPU: paging
	// depends on other registers, and the upper half is reserved.
	ownersCR0 = x86.CR0PG | highHalf
)

// writeCR0 sets CR0 to a value that needs no further check. It reports false, and has
// done nothing, if the owner has to look at it.
func (c *vcpuMem) writeCR0(v uint64) bool {
	changed := v ^ c.cr0()
	if changed&ownersCR0 != 0 || v&(x86.CR0PG|x86.CR0PE) == x86.CR0PG || v&cachingCR0 == x86.CR0NW {
		return false
	}
	c.setCR0(v&x86.CR0Valid | x86.CR0ET)
	if changed&x86.CR0WP != 0 {
		c.asid.asid = 0 // cached translations have the old rights
	}
	return true
}

// setCR0 gives CR0 the guest's value without CD and NW. The selective intercept catches
// the write that sets them, and lets CLTS and other changes of TS and MP pass. While the
// guest has them set, every access is intercepted: it must read them back, and a write
// that clears them changes nothing that the processor could notice.
func (c *vcpuMem) setCR0(v uint64) {
	ctl := &c.vmcb.Control
	c.vmcb.Save.CR0, c.hiddenCR0 = v&^cachingCR0, v&cachingCR0
	ctl.interceptCR(&ctl.InterceptCRRead, InterceptCR0Read, c.hiddenCR0 != 0)
	ctl.interceptCR(&ctl.InterceptCRWrite, InterceptCR0Write, c.hiddenCR0 != 0)
	ctl.dirty(CleanCRx)
}

// cr0 returns CR0 as the guest has set it, with the bits that the host keeps from the processor.
func (c *vcpuMem) cr0() uint64 { return c.vmcb.Save.CR0 | c.hiddenCR0 }
