package vmx

// This file is part of the loop in the nucleus: posted interrupts (SDM volume 3C,
// section "Posted-Interrupt Processing").
//
// While the processor serves the APIC of a vCPU that has its turn, other CPUs
// request interrupts in its descriptor and notify it. The turn is the descriptor's
// time: it is open from the first entry on, and closed at the end, so that a sender
// finds either the CPU on which a notification works or a vCPU to be woken as
// without one.

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86/vmcs"
)

// writePosted is the part of writeAPIC for a processor that begins or ends to serve
// the APIC.
func (c *vcpuMem) writePosted() {
	vmwrite(uint64(vmcs.FieldPinBasedControls), uint64(c.switchPosted()))
}

// switchPosted opens or closes the descriptor, and gives the pin-based controls for
// that. A notification that is on its way when it closes is an exit.
func (c *vcpuMem) switchPosted() (pin uint32) {
	open := c.live&livePosting != 0
	switch {
	case c.virtual != 0 && !open:
		c.live |= livePosting
		apic.Admit(&c.area, c.target)
	case c.virtual == 0 && open:
		c.live &^= livePosting
		apic.Suppress(&c.area)
	}
	if c.virtual != 0 {
		return c.controls.pin | vmcs.PinPostedInterrupts
	}
	return c.controls.pin
}

// modeUnknown in vcpuHead.modeIn makes the next entry switch, whoever serves
// the APIC then.
const modeUnknown = 0xFF

// endPosted closes the descriptor at the end of a turn. If there are requests that
// the loop has not seen, the nucleus must not take the vCPU for halted.
func (c *vcpuMem) endPosted() {
	c.live &^= livePosting
	c.busy, c.modeIn = 1, modeUnknown
	if apic.Suppress(&c.area) {
		c.guest.Wake()
	}
}

// notify tells a vCPU of what was left in its Area. It reports false if the vCPU
// has to be woken for that.
func notify(a *vcpu.Area) bool {
	if apic.Notifiable(a) && nucleus.Notify(&a.Descriptor) {
		return true
	}
	apic.RequestsWait(a)
	return false
}
