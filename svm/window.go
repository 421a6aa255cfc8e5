package svm

// This file is part of the loop in the nucleus.

import (
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

const windowBits = VIRQ | VIgnTPR | VINTRPrioMask

// offerEarly saves the window's exit for a guest that has IF clear: the processor delivers the APIC's interrupt as
// a virtual one when IF is set. The guest cannot see that it is in service too early, since settleOffer undoes
// that at any exit. No other may be in service, whose paravirtual EOI would end this one.
//
// It is not done under a hypervisor: under the KVM of an emulated machine, the only one that tests have,
// it leads to VMEXIT_INVALID.
func (c *vcpuMem) offerEarly(vector uint8) bool {
	a := &c.area
	if inService, _ := apic.NextEOI(a); inService >= 0 || c.event != 0 || c.shadow() || c.features&featureUnderHypervisor != 0 {
		return false
	}
	apic.Accept(a, vector)
	if _, more := apic.Pending(a); more {
		apic.Return(a, vector)
		return false
	}
	c.pvEOI.wanted = uint8((a.PVEOI | a.EOIAssist) & x86.KVMPVEOIEnable)
	c.setVIntr(0)
	c.setOffer(vector, offerAPIC)
	return true
}

// openWindow asks for VMEXIT_VINTR when the guest can take an interrupt of
// this vector's priority: a virtual interrupt of that priority is made pending
// and its delivery intercepted (APM volume 2, section 15.21.4 "Injecting
// Virtual (INTR) Interrupts"). any ignores the task priority, as the PIC does.
//
// A processor opens the window after an interrupt shadow. The emulator ignores the shadow (tcg.go), so
// there the guest is stepped over one instruction instead.
func (c *vcpuMem) openWindow(vector uint8, any bool) {
	if c.shadow() && c.event == 0 && c.features&featureEmulated != 0 {
		c.startStep()
		c.setVIntr(0)
		return
	}
	bits := uint64(VIRQ) | uint64(vector>>4)<<VINTRPrioShift
	if any {
		bits = VIRQ | VIgnTPR | VINTRPrioMask
	}
	c.setVIntr(bits)
	c.interceptCR8(c.features&featureEmulated != 0) // tcg.go
}

// closeWindow takes the request back. Where an interrupt waits only for the
// task priority to fall, the guest is stopped when it writes CR8.
func (c *vcpuMem) closeWindow() {
	ctl := &c.vmcb.Control
	if ctl.VIntr&windowBits == 0 && ctl.InterceptCRWrite&InterceptCR8Write == 0 && c.area.PendingIRQ.Load() == 0 {
		return
	}
	c.setVIntr(0)
	c.interceptCR8(c.area.PendingIRQ.Load() != 0 && *c.area.APIC.Reg(vcpu.APICTPR)>>x86.CR8TPRShift != 0)
}

// setVIntr sets the window's part of the virtual interrupt word, and VINTR's
// intercept with it.
func (c *vcpuMem) setVIntr(bits uint64) {
	ctl := &c.vmcb.Control
	if ctl.VIntr&windowBits == bits {
		return
	}
	ctl.VIntr = ctl.VIntr&^uint64(windowBits) | bits
	ctl.InterceptMisc1 &^= InterceptVINTR
	if bits != 0 {
		ctl.InterceptMisc1 |= InterceptVINTR
	}
	ctl.dirty(CleanTPR | CleanI)
}

func (c *vcpuMem) interceptCR8(on bool) {
	ctl := &c.vmcb.Control
	ctl.interceptCR(&ctl.InterceptCRWrite, InterceptCR8Write, on)
}

// syncTPR brings a CR8 that the guest wrote into its APIC page.
func (c *vcpuMem) syncTPR() {
	tpr := uint8(c.vmcb.Control.VIntr & 0xF)
	if uint8(*c.area.APIC.Reg(vcpu.APICTPR))>>x86.CR8TPRShift != tpr {
		c.busy = 1
		apic.SetTPR(&c.area, tpr<<x86.CR8TPRShift)
	}
}

// loadTPR is the other direction, before an entry.
func (c *vcpuMem) loadTPR() {
	ctl := &c.vmcb.Control
	tpr := uint64(uint8(*c.area.APIC.Reg(vcpu.APICTPR)) >> x86.CR8TPRShift)
	if ctl.VIntr&VTPRMask != tpr {
		ctl.VIntr = ctl.VIntr&^uint64(VTPRMask) | tpr
		ctl.dirty(CleanTPR)
	}
}
