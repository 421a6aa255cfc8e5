package svm

// This file is part of the loop in the nucleus.

import "unsafe"

// Offsets of fields in vcpu.Area for the stubs, which see constants of this
// package only.
const offsetGPR = int(unsafe.Offsetof(vcpuMem{}.area) + unsafe.Offsetof(vcpuMem{}.area.GPR))

// hostImage is stub.HostImage, from before the first vCPU runs.
var hostImage *byte

// loadFPU puts the guest's extended state into the registers. The entry stub
// loads XMM again from the same image: XSAVE wrote them there even where they
// were initial.
func (c *vcpuMem) loadFPU(p *perCPU) {
	if c.saveMask == 0 {
		fxrstor(&c.xsave[0])
	} else {
		enterVectors(&c.xsave[0], c.saveMask, c.xcr0, p.hostXCR0)
	}
	c.loaded = 1
}

// saveFPU takes the guest's extended state out of the registers and gives the
// host a clean one. All components are saved whatever the guest's XCR0 is,
// because a guest may take a bit out and find its state again later.
func (c *vcpuMem) saveFPU(p *perCPU) {
	if c.saveMask == 0 {
		fxsave(&c.xsave[0])
		fxrstor(hostImage)
	} else {
		if c.features&featureEmulated != 0 {
			c.readXCR0()
		}
		leaveVectors(&c.xsave[0], c.saveMask, c.xcr0, p.hostXCR0, hostImage)
	}
	c.loaded = 0
}

// loadDR makes DR0 to DR3 live; from here the guest accesses its debug
// registers without an exit until the vCPU leaves the CPU.
func (c *vcpuMem) loadDR() {
	writeDR(&c.dr)
	c.drLive = 1
	c.interceptDRs(0)
}

// saveDR takes them back. The host uses no breakpoints, and #VMEXIT has
// disabled the guest's in DR7, so the registers may keep their values.
func (c *vcpuMem) saveDR() {
	readDR(&c.dr)
	c.drLive = 0
	c.interceptDRs(interceptDR)
}

func (c *vcpuMem) interceptDRs(which uint16) {
	ctl := &c.vmcb.Control
	ctl.InterceptDRRead, ctl.InterceptDRWrite = which, which
	ctl.dirty(CleanI)
}
