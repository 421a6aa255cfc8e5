package svm

// This file is part of the loop in the nucleus: ways around faults of QEMU's emulator
// (TCG). They are taken if featureEmulated is set. tcg_offer.go has another. One is in
// openWindow: TCG aborts when a guest writes CR8 with a virtual interrupt pending, so
// such writes are intercepted meanwhile.

import (
	"ringo/nucleus/reg"
	"ringo/x86"
	"ringo/x86/emulator"
)

// emulated reports whether QEMU emulates the processor. QEMU does not speculate, so auto mitigates nothing then. ecx is
// ECX of CPUID leaf 1.
func emulated(cpuid cpuidFunc, ecx uint32) bool {
	if ecx&x86.CPUID1ECXHypervisor == 0 {
		return false
	}
	_, b, c, d := cpuid(x86.CPUIDHypervisor, 0)
	return emulator.TCG(b, c, d)
}

// noteShadow remembers that the guest is entered in an interrupt shadow: TCG enters
// without it and so reports none if the instruction in the shadow did not complete.
// On a processor an unchanged RIP does not show that: the instruction may be a jump to itself.
func (c *vcpuMem) noteShadow() {
	if c.features&featureEmulated != 0 {
		c.shadowAt = ^c.vmcb.Save.RIP
	}
}

// keepShadow puts it back after the exit.
func (c *vcpuMem) keepShadow() {
	if c.shadowAt == ^c.vmcb.Save.RIP && ExitCode(c.vmcb.Control.ExitCode) != ExitExcp+x86.VectorDB {
		c.vmcb.Control.InterruptShadow |= ShadowActive
	}
	c.shadowAt = 0
}

// readXCR0 notes the guest's XCR0 while it is live: TCG does not intercept XSETBV, so
// the guest writes it without an exit.
func (c *vcpuMem) readXCR0() { c.xcr0 = reg.XGETBV(0) }

// exitInvalid32 is VMEXIT_INVALID as TCG writes it: without the upper half.
const exitInvalid32 = ExitInvalid & 0xFFFF_FFFF

// mendCode64 clears D of 64-bit code, with which VMRUN refuses the guest. No AMD
// processor sets it, but TCG executes SYSENTER in compatibility mode, where
// AMD's have #UD, and leaves D and L set.
func (c *vcpuMem) mendCode64() {
	const both = attribL | attribDB
	if cs := &c.vmcb.Save.CS; cs.Attrib&both == both {
		cs.Attrib &^= attribDB
		c.vmcb.Control.dirty(CleanSEG)
	}
}

// mayRepeatEvent reports whether TCG could deliver this entry's interrupt twice (tcg_offer.go). In L2 the
// virtual interrupt is L1's, so an exit directly behind the delivery prevents that.
func (c *vcpuMem) mayRepeatEvent() bool {
	return c.features&featureOffer != 0 && c.vmcb.Control.EventInj&(EventV|EventTypeMask) == EventV|EventTypeINTR
}

// mendVirtualInterrupt follows an exit during the delivery of a virtual interrupt, which TCG reports as
// an exception and leaves pending. injected was the entry's EVENTINJ.
func (c *vcpuMem) mendVirtualInterrupt(injected uint64) {
	ctl := &c.vmcb.Control
	vector := ctl.VIntr >> VINTRVecShift & EventVectorMask
	cut := uint32(vector | EventTypeExcept | EventV)
	if ctl.VIntr&VIRQ != 0 && ctl.InterceptMisc1&InterceptVINTR == 0 && uint32(ctl.ExitIntInfo) == cut && uint32(injected) != cut {
		ctl.VIntr &^= VIRQ
		ctl.ExitIntInfo = vector | EventTypeINTR | EventV
	}
}
