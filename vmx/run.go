package vmx

// This file is the loop in the nucleus: run, which the nucleus calls, and what
// happens before each entry. handle.go has what happens after each exit.

import (
	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/loop"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// reason is why the loop leaves an exit to Go.
type reason uint8

const (
	reasonExit     reason = iota // exitReason
	reasonFailed                 // the VM-entry instruction failed
	reasonFetched                // the parts that Go wanted are there
	reasonKick                   // RequestExit
	reasonDeadline               // RunUntil has passed
	reasonINIT
	reasonSIPI        // reasonData is the vector
	reasonIntrWindow  // interrupts are open
	reasonEOI         // reasonData is the vector
	reasonShutdown    // an exception met #DF
	reasonPage        // from here on nestedVCPU.serve: the loop lacks a page of L1
	reasonShadowFault // an EPT violation under L1's EPT
	reasonSync        // INVEPT has met stale tables
	reasonListedMSR   // nested_lists.go
	reasonAgain       // more requests may wait
	reasonMoved       // another CPU has the VMCS; from here on Go runs the loop again
	reasonLogFull     // pml.go
	reasonMapAPIC     // apicaccess.go
	reasonUnmapAPIC
	reasonLearn // apicmove.go; then it is reasonExit
)

// run is the nucleus's way to run a vCPU until something else is due. It is on
// the nucleus's stack, with interrupts disabled and no P.
func run(g *nucleus.Guest, words *nucleus.VendorWords) nucleus.Verdict {
	c := guestMem(g)
	p := cpuRecord(words)
	start := reg.ReadTSC()
	if c.loadedOn.Load() != p.number+1 && !c.attach(p) {
		return nucleus.VerdictExit
	}
	if c.wantParts != 0 {
		c.fetchWanted()
		c.wantParts, c.reason = 0, reasonFetched
		return nucleus.VerdictExit
	}
	guestTicks := c.area.GuestTicks
	c.now, c.clock = start, start
	// From here a stage-2 flush waits for this vCPU.
	c.active.Store(1)
	if p.lastVCPU != c.id {
		// The branch predictors were trained by another guest.
		if c.features&featureIBPB != 0 && p.lastVCPU != 0 {
			reg.WriteMSR(x86.MSRPredCmd, x86.PredCmdIBPB)
		}
		p.lastVCPU = c.id
	}
	var v nucleus.Verdict
	if c.nesting {
		v = c.nested().turn(p)
	} else {
		v = c.loop(p)
	}
	if c.loaded != 0 {
		c.unloadRegisters(p)
	}
	if uint32(c.live)|c.logging != 0 {
		c.unloadRare()
	}
	switch {
	case v == nucleus.VerdictHalt: // leave follows, if it does not go on here
	case v != nucleus.VerdictExit:
		p.evict() // it may go on anywhere
	case c.valid&partSP == 0: // RIP and RFLAGS are here
		c.fetch(partSP)
	}
	c.active.Store(0)
	ran := uint64(0)
	if c.now > start { // the guest was entered; what follows its last exit is short
		ran = c.now - start
	}
	g.RunTicks += ran
	c.area.HostTicks += ran - (c.area.GuestTicks - guestTicks)
	return v
}

// wanted tells the nucleus that run would return to Go at once.
func wanted(g *nucleus.Guest) bool {
	c := guestMem(g)
	return c.area.Request.Load()&vcpu.RequestExit != 0 || c.wantParts != 0
}

// loop enters the guest until a verdict is due.
func (c *vcpuMem) loop(p *perCPU) nucleus.Verdict {
	for {
		if c.now > c.closedBy {
			c.takeHostInterrupts()
		}
		if nucleus.PreemptOn(p.words()) {
			return nucleus.VerdictPreempt
		}
		// A wake-up that comes after this line forces an exit or is seen by
		// the nucleus when it blocks the guest; one from before is about
		// something that prepare looks at below.
		c.guest.Seen()
		quiet := c.quiet()
		if !quiet {
			if v, stop := c.prepare(); stop {
				return v
			}
			if c.rearm != 0 {
				c.rearm = 0
				c.guest.Arm()
			}
		}
		if c.loaded == 0 && c.registersDue(p) {
			c.loadRegisters(p)
		}
		if !quiet || c.wantPrimary != c.primary {
			c.writeControls()
		}
		if uint8(c.regs[regRFLAGS]>>flagIFShift&1) == c.timed {
			c.limitEntry()
		}
		if c.dirty&^partIP != 0 {
			c.writeBack()
		}
		if g := c.area.VMArea().Stage2Generation.Load(); c.tlbOf != p.number+1 || g != c.ack.Load() {
			c.useTLB(p, g)
		}
		if status := enter(c); status != 0 {
			c.failed(status)
			return nucleus.VerdictExit
		}
		c.noteExit()
		if tpr := uint8(*c.area.APIC.Reg(vcpu.APICTPR)); tpr != c.tpr {
			c.syncTPR(tpr)
		}
	again:
		switch c.exitReason {
		case uint32(vmcs.ExitReasonIO): // the most frequent one that needs Go
			c.noteOut(p)
			return nucleus.VerdictExit
		case uint32(vmcs.ExitReasonEPTViolation):
			c.noteOut(p)
		case uint32(vmcs.ExitReasonCPUID):
			if !c.exitCPUID() {
				return nucleus.VerdictExit
			}
			continue
		case uint32(vmcs.ExitReasonWRMSR):
			c.launched = 1
			if v, stop := c.exitWRMSR(); stop {
				return v
			}
			continue
		case uint32(vmcs.ExitReasonInterruptWindow):
			c.launched = 1
			c.exitWindow()
			continue
		case uint32(vmcs.ExitReasonAPICWrite):
			c.launched = 1
			if v, stop := c.exitAPICWrite(); stop {
				return v
			}
			continue
		}
		if c.exitReason&exitBusLock != 0 {
			c.lockedBus(p)
			goto again
		}
		if c.afterExit() {
			continue
		}
		if v, stop := c.handle(); stop {
			return v
		}
	}
}

// quiet tells that nothing has changed since the last entry that decides what
// the guest finds: neither here nor what other CPUs and time change.
func (c *vcpuMem) quiet() bool {
	a := &c.area
	return c.busy == 0 && a.Request.Load()|a.PendingIRQ.Load()|a.ExtINT.Load() == 0 && c.now <= c.times.Quiet &&
		c.tscOffset == a.TSCOffset && a.VMArea().RunUntil.Load() == c.times.Until
}

// prepare decides what the guest finds when it is entered, or that it is not. It
// leaves busy set where the next entry differs from this one without a cause
// that sets it.
func (c *vcpuMem) prepare() (nucleus.Verdict, bool) {
	a := &c.area
	c.busy = 1
	if c.stepped != 0 && c.regs[regRFLAGS]&x86.FlagIF != 0 {
		c.fetch(partInterrupt) // ends a shadow, before an interrupt can come
	}
	if a.Request.Load() != 0 && c.takeRequests() {
		return nucleus.VerdictExit, true
	}
	if (c.now > c.times.Quiet || c.times.Changed(a)) && c.checkDeadlines() {
		return nucleus.VerdictExit, true
	}
	if c.tripleFault != 0 {
		c.tripleFault = 0
		c.reason = reasonShutdown
		return nucleus.VerdictExit, true
	}
	if c.features&featuresAPIC != 0 && c.chooseAPIC() {
		return nucleus.VerdictExit, true
	}
	if a.Parked.Load() != 0 || a.Activity != uint32(x86.ActivityRunning) && !c.wakes() {
		return nucleus.VerdictHalt, true
	}
	if c.nmi != 0 {
		c.takeNMI()
	}
	if c.pullInterrupts() {
		return nucleus.VerdictExit, true
	}
	c.tpr = uint8(*a.APIC.Reg(vcpu.APICTPR))
	if c.nmi == 0 && c.window == 0 && c.wantThreshold == 0 &&
		c.wantPrimary&vmcs.PrimaryInterruptWindowExiting == 0 {
		c.busy = 0
	}
	return 0, false
}

// writeControls brings the VMCS in line with what prepare decided.
func (c *vcpuMem) writeControls() {
	if c.wantPrimary != c.primary {
		c.primary = c.wantPrimary
		vmwrite(uint64(vmcs.FieldPrimaryControls), uint64(c.primary))
	}
	if c.wantThreshold != c.threshold {
		c.threshold = c.wantThreshold
		vmwrite(uint64(vmcs.FieldTPRThreshold), uint64(c.threshold))
	}
	if off := c.area.TSCOffset; c.tscOffset != off {
		c.tscOffset = off
		vmwrite(uint64(vmcs.FieldTSCOffset), off)
	}
	if c.virtual != 0 || c.apicMode != c.modeIn {
		c.writeAPIC()
	}
	if c.specDue != 0 {
		c.passSpecCtrl()
	}
	if c.event != 0 {
		c.loadEvent()
	}
}

// takeRequests serves what other CPUs asked for. It reports true if Go has to
// act; what it has not looked at then stays for the next time.
func (c *vcpuMem) takeRequests() (toGo bool) {
	if reg.TimerIsClock() && c.features&featureTimer == 0 {
		c.leaveTSC()
	}
	do, asked := loop.TakeRequests(&c.area)
	if do&vcpu.RequestFlush != 0 {
		c.flushTLB()
	}
	if do&vcpu.RequestNMIs != 0 {
		c.nmi = vcpu.HeldNMIs(c.nmi, do, c.nmiBlocked())
	}
	switch asked {
	case vcpu.RequestINIT:
		c.reason = reasonINIT
	case vcpu.RequestSIPI:
		c.reason, c.reasonData = reasonSIPI, uint64(c.area.SIPI.Load())
	case vcpu.RequestExit:
		c.reason = reasonKick
	}
	return asked != 0
}

// checkDeadlines fires the APIC timer, checks the VM's run-until deadline, and sets when the nucleus must call again.
// It reports true if that deadline has passed.
func (c *vcpuMem) checkDeadlines() (toGo bool) {
	wake, changed, due := c.times.Check(&c.area, c.now)
	if due {
		c.reason = reasonDeadline
	}
	if changed {
		c.guest.WakeTSC, c.rearm = wake, 1
	}
	return due
}

// wakes reports whether a halted vCPU goes on, and makes it go on.
func (c *vcpuMem) wakes() bool {
	a := &c.area
	if a.Activity != uint32(x86.ActivityHalted) {
		return false // waits for INIT or a start-up IPI
	}
	wake := c.event != 0 || c.nmi != 0 && !c.nmiBlocked()
	if !wake && c.regs[regRFLAGS]&x86.FlagIF != 0 {
		_, irq := apic.Pending(a)
		wake = irq || c.virtual != 0 && apic.Requested(a) || apic.ExtINT(a) || c.window != 0
	}
	if wake {
		a.Activity = uint32(x86.ActivityRunning)
	}
	return wake
}
