package svm

// This file is part of the loop in the nucleus. It decides which level gets an event, and when (APM volume 2, sections
// 15.13 "Interrupt Intercepts", 15.17 and 15.21.1 "Physical (INTR) Interrupt Masking in EFLAGS").
//
// An event whose delivery has begun, such as one that L1 has injected, comes before any new event. An interrupt, NMI or
// INIT that L1 intercepts stays pending, and L1 takes it after its STGI.

import (
	"ringo/nucleus"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// prepareNested routes events, finishes a pending exit to L1, and asks Go for what the next entry lacks. stop says that
// the loop must return v. ordinary says that L1 runs next with GIF set, and so takes events as any guest does.
func (c *vcpuMem) prepareNested() (v nucleus.Verdict, stop, ordinary bool) {
	n, a := c.nested(), &c.area
	if a.Parked.Load() != 0 {
		return nucleus.VerdictHalt, true, false
	}
	if n.mergeDue && !n.exit.pending {
		c.mergeMSRPM()
	}
	if c.inL2 && !n.exit.pending && !n.pageDue && !n.syncDue && c.gif() {
		v, stop = c.routeEvents()
		if !n.exit.pending {
			return v, stop, false
		}
	}
	if n.exit.pending {
		c.finishExit()
	}
	switch {
	case n.pageDue:
		n.pageDue, c.reason = false, reasonPage
	case n.syncDue:
		n.syncDue, c.reason = false, reasonSync
	case !c.gif():
		c.setVIntr(0)
		if n.initHeld || c.nmi.pending|c.window != 0 || a.PendingIRQ.Load()|a.ExtINT.Load() != 0 {
			c.awaitGIF()
		}
		return nucleus.VerdictHalt, a.Activity != uint32(x86.ActivityRunning), false
	case n.initHeld:
		n.initHeld, c.reason = false, reasonINIT
	default:
		return 0, false, true
	}
	return nucleus.VerdictExit, true, false
}

// routeEvents injects a pending event into L2, or turns it into an exit to L1 if L1 intercepts it. It is called while
// L2 runs with GIF set, and reports true if the loop must return the verdict.
func (c *vcpuMem) routeEvents() (nucleus.Verdict, bool) {
	n, a, s := c.nested(), &c.area, &c.vmcb.Save
	k := &n.controls
	vector, irq := apic.Pending(a)
	ext := a.ExtINT.Load() != 0 && apic.ExtINT(a) || c.window != 0
	irq = (irq || ext) && (!k.masksInterrupts() || n.l1.rflags&x86.FlagIF != 0)
	nmi := c.nmi.pending != 0 && !c.nmi.masked(s.RIP)
	if a.Activity != uint32(x86.ActivityRunning) {
		if !(c.event != 0 || n.initHeld || nmi || irq && k.masksInterrupts() || s.RFLAGS&x86.FlagIF != 0 && (irq || k.virtualDue())) {
			return nucleus.VerdictHalt, true
		}
		a.Activity = uint32(x86.ActivityRunning)
	}
	switch {
	case c.event != 0:
		n.forceExit = n.initHeld || nmi || irq
		c.closeWindow()
		return 0, false
	case n.initHeld && k.intercepts.has(ExitINIT):
		c.leaveL2(ExitINIT, 0, 0)
		return 0, false
	case n.initHeld:
		n.initHeld, c.reason = false, reasonINIT
		return nucleus.VerdictExit, true
	case nmi && k.intercepts.has(ExitNMI):
		c.leaveL2(ExitNMI, 0, 0)
		return 0, false
	case c.nmi.pending != 0:
		c.takeNMI()
	}
	switch {
	case !irq || c.event != 0 || c.step.on != 0:
		n.forceExit = irq && c.event != 0
	case !k.masksInterrupts() && !c.open():
		c.openWindow(vector, ext)
		return 0, false
	case k.intercepts.has(ExitINTR):
		c.leaveL2(ExitINTR, 0, 0)
	case ext:
		c.reason = reasonIntrWindow
		return nucleus.VerdictExit, true
	default:
		apic.Accept(a, vector)
		c.event = uint64(vector) | EventTypeINTR | EventV
		_, n.forceExit = apic.Pending(a)
	}
	c.closeWindow()
	return 0, false
}

// virtualDue reports whether L1's virtual interrupt waits only for L2's IF.
func (k *nestedControls) virtualDue() bool {
	v := k.vintr
	return v&VIRQ != 0 && (v&VIgnTPR != 0 || v&VINTRPrioMask>>VINTRPrioShift > v&0xF)
}

// reflectException turns an exception that the host raises in L2 into an exit to L1, if L1 intercepts it, and reports
// whether an exit is pending. As on a processor, the intercept comes before the exception combines with another, and
// before it changes CR2.
func (c *vcpuMem) reflectException(vector uint8, code uint32, cr2 uint64) bool {
	n, exit := c.nested(), ExitExcp+ExitCode(vector)
	if n.controls.intercepts.has(exit) {
		c.leaveL2(exit, uint64(code), cr2)
	}
	n.injected = false
	return n.exit.pending
}

// shutDown handles a triple fault that the host has detected. In L2 it is an exit to L1, if L1 intercepts shutdowns.
func (c *vcpuMem) shutDown() {
	c.busy, c.event = 1, 0
	if c.inL2 && c.nested().controls.intercepts.has(ExitShutdown) {
		c.leaveL2(ExitShutdown, 0, 0)
	} else {
		c.tripleFault = 1
	}
}

// levelTSC returns the running level's time stamp counter at the last exit.
func (c *vcpuMem) levelTSC() uint64 {
	if c.inL2 {
		return c.area.GuestTSC(c.left) + c.nested().controls.tscOffset
	}
	return c.area.GuestTSC(c.left)
}
