package vmx

// This file is part of the loop in the nucleus. It decides which event enters
// the guest (SDM volume 3C, sections 27.6 "Event Injection" and 27.7.5
// "Interrupt-Window Exiting and Virtual-Interrupt Delivery").

import (
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// eventType returns the type field of an interruption information.
func eventType(e uint32) uint32 { return e & vmcs.EventTypeMask }

// eventVector returns its vector.
func eventVector(e uint32) uint8 { return uint8(e) }

// isException reports whether an event is an exception, whoever raised it.
func isException(e uint32) bool {
	return e != 0 && (eventType(e) == vmcs.EventTypeException || eventType(e) == vmcs.EventTypeSoftExc)
}

// raise queues an exception. One that meets another on its way combines with
// it as the processor does; an interrupt or NMI that it meets is lost, as it
// is on a processor.
func (c *vcpuMem) raise(vector uint8, hasError bool, code uint32) {
	if c.exceptionExits(vector, code, 0) {
		return
	}
	first := uint8(x86.VectorNMI)
	if isException(c.event) {
		first = eventVector(c.event)
	}
	c.busy = 1
	if c.event != 0 {
		switch x86.Combine(first, vector) {
		case x86.CombineDoubleFault:
			c.event = 0
			vector, hasError, code = x86.VectorDF, true, 0
			if c.exceptionExits(vector, code, 0) {
				return
			}
		case x86.CombineShutdown:
			c.tripleFault, c.event = 1, 0
			return
		}
	}
	c.event = uint32(vector) | vmcs.EventTypeException | vmcs.EventValid
	c.eventError, c.eventHasCR2 = code, 0
	if hasError {
		c.event |= vmcs.EventErrorCode
	}
}

// takeBack queues the event whose delivery an exit cut short. An NMI blocks
// NMIs from its delivery on, which has not happened then.
func (c *vcpuMem) takeBack() {
	c.busy = 1
	c.event = c.exit.vectoring &^ vmcs.EventUnblockedNMI
	c.eventError, c.eventLen = c.exit.vectoringEC, c.exitLength
	c.eventHasCR2 = 0 // CR2 is right already
	if eventType(c.event) == vmcs.EventTypeNMI {
		c.blockNMI(false)
	}
}

// loadEvent moves the queued event into the VMCS for this entry.
func (c *vcpuMem) loadEvent() {
	info := c.entryInfo()
	if info&vmcs.EventErrorCode != 0 {
		vmwrite(uint64(vmcs.FieldEntryExceptionErrorCode), uint64(c.eventError&errorCodeMask))
	}
	if t := eventType(info); t >= vmcs.EventTypeSoftInt {
		vmwrite(uint64(vmcs.FieldEntryInstructionLength), uint64(c.eventLen))
	}
	if c.eventHasCR2 != 0 {
		c.cr2, c.cr2Live = c.eventCR2, 0
	}
	if eventType(info) == vmcs.EventTypeException && x86.SetsRF(eventVector(info)) {
		c.regs[regRFLAGS] |= x86.FlagRF
		c.changed(partFlags)
	}
	if !c.freshWindow() {
		c.fetch(partInterrupt)
		c.endShadow() // a delivery ends it
	}
	vmwrite(uint64(vmcs.FieldEntryInterruptionInfo), uint64(info))
	if eventType(info) == vmcs.EventTypeNMI {
		c.inNMI = 1
	}
	c.event, c.eventHasCR2 = 0, 0
}

// entryInfo is the queued event as VM entry accepts it: an error code goes with
// the exceptions that have one, outside of real mode, and with nothing else
// (SDM volume 3C, section 27.2.1.3 "VM-Entry Control Fields").
func (c *vcpuMem) entryInfo() uint32 {
	info := c.event &^ vmcs.EventErrorCode
	if eventType(info) == vmcs.EventTypeException && c.regs[regCR0Shadow]&x86.CR0PE != 0 &&
		eventVector(info) < x86.NumExceptions && vmcs.WithErrorCode>>eventVector(info)&1 != 0 {
		info |= vmcs.EventErrorCode
	}
	return info
}

// errorCodeMask are the bits of an error code that VM entry accepts.
const errorCodeMask = 0x7FFF

// open reports whether the guest would take an interrupt now. An interrupt window
// has no shadow.
func (c *vcpuMem) open() bool {
	if c.event != 0 || c.regs[regRFLAGS]&x86.FlagIF == 0 {
		return false
	}
	return c.freshWindow() || !c.shadow()
}

// freshWindow tells that the guest has just come out because it can take an
// interrupt, and that nobody has changed that.
func (c *vcpuMem) freshWindow() bool {
	return c.valid&partInterrupt == 0 && c.exitReason == uint32(vmcs.ExitReasonInterruptWindow)
}

// pullInterrupts gives the guest the interrupt that waits in its APIC, or asks
// for an exit as soon as it can take one; from a virtual APIC the processor
// takes it, unless it is held (bochs_closed.go). It reports true if Go has to act: an
// interrupt of the PIC, which Go acknowledges, or a window that Go asked for.
func (c *vcpuMem) pullInterrupts() (toGo bool) {
	a := &c.area
	vector, ok := uint8(0), false
	if a.PendingIRQ.Load() != 0 && c.virtual == 0 {
		vector, ok = apic.Pending(a)
	}
	ext := a.ExtINT.Load() != 0 && apic.ExtINT(a)
	c.want(vmcs.PrimaryInterruptWindowExiting, false)
	c.wantThreshold = 0
	switch {
	case !ok && !ext && c.window|c.held == 0:
		c.waitForTPR()
	case !c.open():
		c.want(vmcs.PrimaryInterruptWindowExiting, true)
	case ext || c.window != 0:
		c.reason = reasonIntrWindow
		return true
	default:
		apic.Accept(a, vector)
		c.event = uint32(vector) | vmcs.EventTypeExternal | vmcs.EventValid
		if a.PendingIRQ.Load() != 0 {
			_, more := apic.Pending(a)
			c.want(vmcs.PrimaryInterruptWindowExiting, more)
		}
	}
	return false
}

// waitForTPR asks for an exit when the guest lowers its task priority, where
// that alone holds an interrupt back.
func (c *vcpuMem) waitForTPR() {
	if c.area.PendingIRQ.Load() != 0 && c.virtual == 0 {
		c.wantThreshold = *c.area.APIC.Reg(vcpu.APICTPR) & 0xFF >> x86.CR8TPRShift
	}
}

// want sets or clears a primary control for the next entry.
func (c *vcpuMem) want(bit uint32, on bool) {
	c.wantPrimary &^= bit
	if on {
		c.wantPrimary |= bit
	}
}

// takeNMI queues a waiting NMI, or arranges for an exit when it can go in.
func (c *vcpuMem) takeNMI() {
	if c.event != 0 || c.nmiBlocked() || c.shadow() {
		c.want(vmcs.PrimaryNMIWindowExiting, true)
		return
	}
	c.nmi--
	c.want(vmcs.PrimaryNMIWindowExiting, c.nmi != 0)
	c.event = x86.VectorNMI | vmcs.EventTypeNMI | vmcs.EventValid
}

// returnNMI makes NMIs that wait requests again: what a vCPU still has to be told is
// where whoever saves it looks.
func (c *vcpuMem) returnNMI() {
	c.want(vmcs.PrimaryNMIWindowExiting, false)
	for ; c.nmi != 0; c.nmi-- {
		c.area.PostNMI()
	}
}

// nmiBlocked reports whether the guest is in an NMI handler. With virtual NMIs
// the processor keeps that itself.
func (c *vcpuMem) nmiBlocked() bool {
	c.fetch(partInterrupt)
	return c.regs[regInterruptibility]&vmcs.BlockingNMI != 0
}

func (c *vcpuMem) blockNMI(on bool) {
	c.fetch(partInterrupt)
	c.regs[regInterruptibility] &^= vmcs.BlockingNMI
	c.inNMI = 0
	if on {
		c.regs[regInterruptibility] |= vmcs.BlockingNMI
		c.inNMI = 1
	}
	c.changed(partInterrupt)
}

// syncTPR brings a task priority that the guest wrote without an exit into its
// processor priority, unless the processor has done so.
func (c *vcpuMem) syncTPR(tpr uint8) {
	c.tpr = tpr
	if c.virtual == 0 {
		c.busy = 1
		apic.SetTPR(&c.area, tpr)
	}
}

// shadowBits are the interruptibility state of an interrupt shadow.
const shadowBits = vmcs.BlockingSTI | vmcs.BlockingMovSS

// pendingBS is bit 14 of the pending debug exceptions: a single step.
const pendingBS = 1 << 14 // Linux: DR_STEP

// exceptionBitmap: #DB and #AC, because a guest whose delivery of either
// raises it again would keep the processor in microcode for ever; #MC, because
// the error is the host's.
const exceptionBitmap = 1<<1 | 1<<17 | 1<<18 // Linux: none
