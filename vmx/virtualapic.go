package vmx

// This file is part of the loop in the nucleus: the local APIC in the hands of
// the processor (SDM volume 3C, chapter 30 "APIC Virtualization and Virtual
// Interrupts").
//
// The processor serves most reads of APIC registers, the end of an interrupt,
// the task priority and IPIs to oneself without an exit, and delivers what IRR
// requests as soon as the guest can take it. It works on the page that the
// software APIC uses, so that each takes over where the other has stopped: only
// the vectors that the VMCS holds beside the page (the guest interrupt status)
// are computed anew.
//
// IRR belongs to this vCPU. What other CPUs post is moved there before an entry.
// Everything that a register write means beside the page (the ICR, the timer,
// the local vector table) is an exit. In x2APIC mode that is a WRMSR as without
// virtualization; in xAPIC mode the exit follows the instruction, and the
// register has been written.

import (
	"sync/atomic"

	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/loop"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// Secondary controls of a virtualized APIC. The controls of one mode are used together or not at all.
const (
	virtualX2APIC = vmcs.SecondaryVirtualizeX2APIC | vmcs.SecondaryAPICRegister | vmcs.SecondaryVirtualInterrupt
	apicPage      = vmcs.SecondaryVirtualizeAPIC | vmcs.SecondaryAPICRegister
	virtualXAPIC  = apicPage | vmcs.SecondaryVirtualInterrupt
)

// Who serves the APIC: values of vcpuHead.apicMode.
const (
	modeSoftware = iota // the loop and Go; the guest reaches no register without an exit
	modeX2APIC          // the processor, in x2APIC mode
	modePage            // the processor the registers of the xAPIC page, the loop the rest
	modeXAPIC           // the processor, in xAPIC mode
)

// apicControls are the controls of a mode.
func apicControls(mode uint8) uint32 {
	switch mode {
	case modeX2APIC:
		return virtualX2APIC
	case modePage:
		return apicPage
	case modeXAPIC:
		return virtualXAPIC
	}
	return 0
}

// What of the VMCS's view of the APIC is out of date: bits of
// vcpuHead.statusDue.
const (
	statusRequested = 1 << iota // the highest vector in IRR
	statusInService             // and in ISR, which the processor follows by itself
	statusTriggers              // TMR

	statusAll = 1<<iota - 1
)

// bestMode is the mode that the state of the APIC and the processor allow. A
// vCPU in xAPIC mode always has the processor watch the APIC-access page, which
// another vCPU of the VM may put into stage 2 at any time.
func (c *vcpuMem) bestMode() uint8 {
	a := &c.area
	switch {
	case c.features&featureAPICPage != 0 && apic.XAPIC(a):
		if c.features&featureVirtualXAPIC != 0 && apic.Virtualizable(a) {
			return modeXAPIC
		}
		return modePage
	case c.features&featureVirtualX2APIC != 0 && apic.X2APIC(a) && apic.Virtualizable(a):
		return modeX2APIC
	}
	return modeSoftware
}

// delivers reports whether the processor delivers interrupts in a mode.
func delivers(mode uint8) bool { return mode == modeX2APIC || mode == modeXAPIC }

// chooseAPIC decides who serves the APIC from the next entry on. It reports true
// if the APIC-access page must go first.
func (c *vcpuMem) chooseAPIC() (toGo bool) {
	if c.apicMode == modePage && c.features&featureVirtualXAPIC == 0 && apic.XAPIC(&c.area) {
		return false // as before
	}
	mode := c.bestMode()
	if mode < modePage && c.area.VMArea().APICAccess.Load() == accessMapped {
		c.reason = reasonUnmapAPIC
		return true
	}
	if delivers(mode) {
		c.chooseDelivery(mode)
	} else {
		c.held = 0
		c.setMode(mode)
	}
	return false
}

// chooseDelivery decides what the processor delivers in a mode in which it can.
func (c *vcpuMem) chooseDelivery(mode uint8) {
	a := &c.area
	held := c.held
	c.held = 0
	closed := c.features&featureClosed != 0
	news := mode != c.apicMode || c.statusDue != 0 || a.PendingIRQ.Load() != 0
	if !news && (!closed || c.requested == 0) {
		return
	}
	requested, triggers := c.requested, false
	if news || held == 0 {
		// One look at what is posted: what comes later waits for the next entry.
		requested, triggers = apic.Gather(a)
	}
	if closed && requested != 0 {
		var virtual uint8
		if virtual, c.held = c.offer(requested); virtual == 0 {
			mode = modeSoftware
		}
		c.offered = 0
		if virtual != 0 && c.held == 0 {
			c.offered, c.offeredAt = requested, c.regs[regRIP]
		}
	}
	c.requested = requested
	c.setMode(mode)
	if mode == modeSoftware {
		apic.Scatter(a)
		return
	}
	if c.held == 0 {
		c.statusDue |= statusRequested
	}
	if triggers {
		c.statusDue |= statusTriggers
	}
}

// setMode notes who serves the APIC.
func (c *vcpuMem) setMode(mode uint8) {
	if mode == c.apicMode {
		return
	}
	was := c.virtual
	c.apicMode, c.virtual, c.statusDue = mode, 0, statusAll
	if delivers(mode) {
		c.virtual = 1
	}
	if c.virtual < was {
		apic.Scatter(&c.area)
	}
	if mode >= modePage {
		c.area.VMArea().APICAccess.CompareAndSwap(accessRefused, accessUntried)
	}
}

// clearVirtualAPIC is the part of buildVMCS for a virtual APIC.
func (c *vcpuMem) clearVirtualAPIC() {
	c.modeIn, c.eoiExit = modeSoftware, [4]uint64{}
	if c.accessPA != 0 {
		vmwrite(uint64(vmcs.FieldAPICAccessAddr), c.accessPA)
	}
	if c.features&(featureVirtualX2APIC|featureVirtualXAPIC) == 0 {
		return
	}
	vmwrite(uint64(vmcs.FieldGuestInterruptStatus), 0)
	if c.features&featurePosted != 0 {
		vmwrite(uint64(vmcs.FieldPostedVector), uint64(nucleus.PostedTarget().Vector()))
		vmwrite(uint64(vmcs.FieldPostedDescriptor), c.descriptorPA)
	}
	for i := range c.eoiExit {
		vmwrite(uint64(vmcs.FieldEOIExitBitmap0)+2*uint64(i), 0)
	}
}

// writeAPIC brings the VMCS in line with what chooseAPIC decided.
func (c *vcpuMem) writeAPIC() {
	if c.apicMode != c.modeIn {
		c.modeIn = c.apicMode
		vmwrite(uint64(vmcs.FieldSecondaryControls), uint64(c.controls.secondary|apicControls(c.modeIn)))
		vmwrite(uint64(vmcs.FieldMSRBitmaps), c.msrBitmap())
		if c.features&featurePosted != 0 {
			c.writePosted()
		}
	}
	if c.virtual == 0 || c.statusDue == 0 {
		return
	}
	status := vmread(uint64(vmcs.FieldGuestInterruptStatus))&^0xFF | uint64(c.requested)
	if c.statusDue&statusInService != 0 {
		status = uint64(apic.InService(&c.area))<<8 | uint64(c.requested)
	}
	vmwrite(uint64(vmcs.FieldGuestInterruptStatus), status)
	if c.statusDue&statusTriggers != 0 {
		c.writeTriggers()
	}
	c.statusDue = 0
}

// writeTriggers makes the ends of level-triggered interrupts exits.
func (c *vcpuMem) writeTriggers() {
	for i := range c.eoiExit {
		if exits := c.levelTriggered(uint32(i)); c.eoiExit[i] != exits {
			c.eoiExit[i] = exits
			vmwrite(uint64(vmcs.FieldEOIExitBitmap0)+2*uint64(i), exits)
		}
	}
}

// levelTriggered are the vectors from 64*i on whose end the I/O APIC must know.
func (c *vcpuMem) levelTriggered(i uint32) uint64 {
	low, high := c.area.APIC.Reg(vcpu.APICTMR+2*i), c.area.APIC.Reg(vcpu.APICTMR+2*i+1)
	return uint64(atomic.LoadUint32(high))<<32 | uint64(atomic.LoadUint32(low))
}

// exitEOI is the end of a level-triggered interrupt, which the processor has
// done on the page.
func (c *vcpuMem) exitEOI() (nucleus.Verdict, bool) {
	c.reason, c.reasonData = reasonEOI, c.exit.qualification&0xFF
	return nucleus.VerdictExit, true
}

// exitAPICWrite is a register write that the processor has done on the page but
// knows no more about. The instruction is complete.
func (c *vcpuMem) exitAPICWrite() (nucleus.Verdict, bool) {
	return c.written(uint32(vmread(uint64(vmcs.FieldExitQualification)) & accessOffset >> 4))
}

// written does what follows from a write of register r. In x2APIC mode it is the
// self-IPI register with a vector that is not legal, and nothing else.
func (c *vcpuMem) written(r uint32) (nucleus.Verdict, bool) {
	a := &c.area
	if c.apicMode == modeX2APIC {
		c.area.CountFast(vcpu.KindWRMSR)
		c.x2APICWrite(x86.MSRx2APICBase+r, uint64(*a.APIC.Reg(r)))
		return 0, false
	}
	c.area.CountFast(vcpu.KindStage2)
	if act := apic.Written(a, r, c.now); act != 0 && c.actAPIC(act) == loop.DoneEOI {
		c.reason = reasonEOI
		return nucleus.VerdictExit, true
	}
	return 0, false
}
