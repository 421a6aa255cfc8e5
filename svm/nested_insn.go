package svm

// This file is part of the loop in the nucleus. It emulates a guest's SVM instructions and its GIF (APM volume 2,
// sections 15.5 "VMRUN Instruction" and 15.17 "Global Interrupt Flag, STGI and CLGI Instructions").

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/insn"
)

// exitSVM emulates an SVM instruction of L1, or one of L2 that L1 does not intercept. If the instruction needs a page
// that is missing, it has no effect, and runs again after the fault.
func (c *vcpuMem) exitSVM(code ExitCode) (nucleus.Verdict, bool) {
	next, ok := c.nextRIP()
	if !ok {
		return c.needLength()
	}
	c.area.CountFast(vcpu.KindInsn)
	n, s := c.nested(), &c.vmcb.Save
	gpa := s.RAX
	if codeSize(s) != insn.Mode64 {
		gpa = uint64(uint32(gpa))
	}
	switch {
	case c.hiddenEFER != 0 || s.CR0&x86.CR0PE == 0 || s.RFLAGS&x86.FlagVM != 0:
		c.raise(x86.VectorUD, false, 0)
	case s.CPL != 0:
		c.raise(x86.VectorGP, true, 0)
	case code == ExitSTGI, code == ExitCLGI:
		c.setGIF(code == ExitSTGI)
		c.stepOver(next)
	case code == ExitINVLPGA:
		c.flushTLB()
		c.stepOver(next)
	case !n.offer.isPage(gpa) || code == ExitVMRUN && n.hsave == 0:
		c.raise(x86.VectorGP, true, 0)
	default:
		switch vmcb := c.guestVMCB(gpa, code != ExitVMLOAD); {
		case vmcb == nil:
		case code == ExitVMRUN:
			c.vmrun(vmcb, gpa, next)
		case code == ExitVMLOAD:
			copyUnswitched(s, &vmcb.Save)
			c.stepOver(next)
		default:
			copyUnswitched(&vmcb.Save, s)
			c.stepOver(next)
		}
	}
	return 0, false
}

// gif returns the guest's global interrupt flag.
func (c *vcpuMem) gif() bool {
	if v := c.vmcb.Control.VIntr; v&VGIFEnable != 0 {
		return v&VGIF != 0
	}
	return !c.nested().gifClear
}

func (c *vcpuMem) setGIF(on bool) {
	n, ctl := c.nested(), &c.vmcb.Control
	n.gifClear = !on
	if n.initHeld {
		c.busy = 1
	}
	if ctl.VIntr&VGIFEnable == 0 {
		return
	}
	ctl.VIntr &^= VGIF
	if on {
		ctl.VIntr |= VGIF
	}
	ctl.InterceptMisc2 &^= InterceptSTGI
	ctl.dirty(CleanTPR | CleanI)
}

// awaitGIF makes the next STGI exit.
func (c *vcpuMem) awaitGIF() {
	c.vmcb.Control.InterceptMisc2 |= InterceptSTGI
	c.vmcb.Control.dirty(CleanI)
}

// efer returns EFER as the guest has set it, without the SVME bit that the host forces.
func (c *vcpuMem) efer() uint64 { return c.vmcb.Save.EFER &^ c.hiddenEFER }

// setEFER stores the guest's EFER, and adds the SVME bit that VMRUN requires. The manual leaves open what happens when
// L2 clears that bit; here L1 gets a shutdown exit.
func (c *vcpuMem) setEFER(v uint64) {
	c.vmcb.Save.EFER = v | x86.EFERSVME
	switch hidden := ^v & x86.EFERSVME; {
	case !c.nesting:
		c.hiddenEFER = x86.EFERSVME
	case hidden == c.hiddenEFER:
	case c.inL2:
		c.leaveL2(ExitShutdown, 0, 0)
	default:
		c.hiddenEFER = hidden
		c.useAssists(hidden == 0)
		c.setGIF(true)
	}
}

// useAssists lets the processor execute L1's STGI, CLGI, VMLOAD and VMSAVE without an exit, where it has these assists
// (section 15.33 "Nested Virtualization"). While L1's SVME is clear they must exit, so that the host can raise #UD.
func (c *vcpuMem) useAssists(on bool) {
	ctl := &c.vmcb.Control
	ctl.InterceptMisc2 |= interceptMisc2
	ctl.VIntr &^= VGIFEnable | VGIF
	ctl.LBRVirtualization, ctl.Clean = 0, 0
	ctl.InterceptException &^= 1 << x86.VectorGP
	if on && c.features&featureFalseGP != 0 {
		ctl.InterceptException |= 1 << x86.VectorGP
	}
	if on && c.features&featureVGIF != 0 {
		ctl.VIntr |= VGIFEnable
		ctl.InterceptMisc2 &^= InterceptSTGI | InterceptCLGI
	}
	if on && c.features&featureVirtualVMLOAD != 0 {
		ctl.LBRVirtualization = VirtualVMLOADEnable
		ctl.InterceptMisc2 &^= InterceptVMLOAD | InterceptVMSAVE
	}
}

// flushTLB drops the cached translations of both levels: each gets a new ASID at its next entry.
func (c *vcpuMem) flushTLB() {
	c.asid.asid = 0
	if c.nesting {
		c.nested().parked.asid = 0
	}
}
