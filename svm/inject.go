package svm

// This file is part of the loop in the nucleus. It decides which event enters
// the guest (APM volume 2, sections 15.20 "Event Injection" and 15.21
// "Interrupt and Local APIC Support").

import (
	"ringo/vcpu/apic"
	"ringo/x86"
)

// eventType returns the type field of an EVENTINJ or EXITINTINFO value.
func eventType(e uint64) uint64 { return e & EventTypeMask }

// eventVector returns its vector.
func eventVector(e uint64) uint8 { return uint8(e) }

// exceptionEvent is the EVENTINJ value of an exception.
func exceptionEvent(vector uint8, hasError bool, code uint32) uint64 {
	e := uint64(vector) | EventTypeExcept | EventV
	if hasError {
		e |= EventEV | uint64(code)<<EventErrorCodeShift
	}
	return e
}

// softException reports whether an exception event is one that INT3 or INTO
// raises.
func softException(e uint64) bool {
	v := eventVector(e)
	return eventType(e) == EventTypeExcept && (v == x86.VectorBP || v == x86.VectorOF)
}

// raise queues an exception. One that meets another on its way combines with
// it as the processor does; an interrupt or NMI that it meets is lost, as it
// is on a processor.
func (c *vcpuMem) raise(vector uint8, hasError bool, code uint32) {
	if c.inL2 && c.reflectException(vector, code, 0) {
		return
	}
	first := uint8(x86.VectorNMI)
	if eventType(c.event) == EventTypeExcept {
		first = eventVector(c.event)
	}
	if c.event != 0 {
		switch x86.Combine(first, vector) {
		case x86.CombineDoubleFault:
			if c.inL2 && c.reflectException(x86.VectorDF, 0, 0) {
				return
			}
			vector, hasError, code = x86.VectorDF, true, 0
		case x86.CombineShutdown:
			c.shutDown()
			return
		}
	}
	c.busy = 1
	c.event = exceptionEvent(vector, hasError, code)
	c.eventSoft, c.eventHasCR2 = 0, 0
}

// raiseDebug queues #DB, whose cause DR6 has. Its delivery clears DR7.GD and bits of
// DEBUGCTL (SDM volume 3B, section 18.4.2), which EVENTINJ does not do; the
// processor does not know the guest's DEBUGCTL at all.
func (c *vcpuMem) raiseDebug() {
	s := &c.vmcb.Save
	s.DR7 &^= x86.DR7GD
	s.DBGCTL &^= x86.DebugCtlLBR | x86.DebugCtlBTF
	c.vmcb.Control.dirty(CleanDRx | CleanLBR)
	c.raise(x86.VectorDB, false, 0)
}

// takeBack takes the event in EXITINTINFO, whose delivery an exit cut short: it
// is queued again. A software event of the guest's own instruction is
// dropped, because RIP is still at that instruction, which runs again.
func (c *vcpuMem) takeBack() {
	info := c.vmcb.Control.ExitIntInfo
	c.busy = 1
	soft := eventType(info) == EventTypeSoft || softException(info)
	if soft && c.injectedSoft == 0 {
		return
	}
	c.event = info
	c.eventSoft = c.injectedSoft
	c.eventHasCR2 = 0 // the VMCB's CR2 is right already
}

// loadEvent moves the queued event into the VMCB for this entry. A software
// event returns to eventRIP: processors with NRIPS take it from nRIP, others
// push RIP, which has to be past the instruction already.
func (c *vcpuMem) loadEvent() {
	ctl, save := &c.vmcb.Control, &c.vmcb.Save
	ctl.EventInj = c.event
	c.injectedSoft = c.eventSoft
	if c.event == 0 {
		return
	}
	if c.features&featureOffer != 0 && !c.inL2 && c.offer() {
		return
	}
	if save.CR0&x86.CR0PE == 0 {
		ctl.EventInj &^= EventEV // real mode pushes no error code
	}
	ctl.InterruptShadow &^= ShadowActive // a delivery ends it
	if c.eventHasCR2 != 0 {
		save.CR2 = c.eventCR2
		ctl.dirty(CleanCR2)
	}
	if eventType(c.event) == EventTypeExcept && c.eventSoft == 0 && x86.SetsRF(eventVector(c.event)) &&
		!(c.inL2 && c.nested().injected) {
		save.RFLAGS |= x86.FlagRF
	}
	switch {
	case c.eventSoft == 0:
		ctl.NRIP = save.RIP // #BP and #OF as plain exceptions
	case c.features&featureNRIP != 0:
		ctl.NRIP = c.eventRIP
	default:
		save.RIP = c.eventRIP
	}
	c.event, c.eventSoft, c.eventHasCR2 = 0, 0, 0
}

// shadow reports whether the guest is in an interrupt shadow.
func (c *vcpuMem) shadow() bool { return c.vmcb.Control.InterruptShadow&ShadowActive != 0 }

// open reports whether the guest would take an interrupt now.
func (c *vcpuMem) open() bool {
	return c.event == 0 && c.vmcb.Save.RFLAGS&x86.FlagIF != 0 && !c.shadow()
}

// pullInterrupts gives the guest the interrupt that waits in its APIC, or asks
// for an exit as soon as it can take one. It reports true if Go has to act: an
// interrupt of the PIC, which Go acknowledges, or a window that Go asked for.
func (c *vcpuMem) pullInterrupts() (toGo bool) {
	if c.step.on != 0 { // looks again behind the step
		c.setVIntr(0)
		return false
	}
	a := &c.area
	ext := a.ExtINT.Load() != 0 && apic.ExtINT(a)
	vector, ok := uint8(0), false
	if a.PendingIRQ.Load() != 0 {
		if !ext && c.window == 0 && c.open() {
			if vector, ok = apic.TakeSole(a); ok {
				c.pull(vector)
				return false
			}
		}
		vector, ok = apic.Pending(a)
	}
	if !ok && !ext && c.window == 0 {
		c.closeWindow()
		return false
	}
	if !c.open() {
		if forGo := ext || c.window != 0; forGo || !c.offerEarly(vector) {
			c.openWindow(vector, forGo)
		}
		return false
	}
	if ext || c.window != 0 {
		c.reason = reasonIntrWindow
		return true
	}
	apic.Accept(a, vector)
	c.pull(vector)
	return false
}

// pull makes an interrupt that the APIC has put in service the event of the next entry.
func (c *vcpuMem) pull(vector uint8) {
	a := &c.area
	c.pulled = offerAPIC
	c.pvEOI.wanted = uint8((a.PVEOI | a.EOIAssist) & x86.KVMPVEOIEnable)
	c.event = uint64(vector) | EventTypeINTR | EventV
	if a.PendingIRQ.Load() != 0 {
		if next, more := apic.Pending(a); more {
			c.openWindow(next, false)
			return
		}
	}
	c.closeWindow()
}

// takeNMI queues a waiting NMI, or arranges for an exit when it can go in.
func (c *vcpuMem) takeNMI() {
	switch {
	case c.nmi.blocked != 0:
		// The IRET intercept is on.
	case c.event != 0:
		// The handler that this event enters ends with IRET at the latest.
		c.interceptIRET(true)
	case c.nmi.inIRET(c.vmcb.Save.RIP) || c.shadow():
		c.startStep()
	default:
		c.nmi = nmiState{pending: c.nmi.pending - 1, blocked: 1}
		c.event = x86.VectorNMI | EventTypeNMI | EventV
		c.interceptIRET(true)
	}
}
