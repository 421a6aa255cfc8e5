package svm

// This file is the loop in the nucleus: run, which the nucleus calls, and what
// happens before each entry. handle.go has what happens after each exit.

import (
	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/vcpu/loop"
	"ringo/x86"
)

// reason is why the loop leaves an exit to Go. Up to reasonShadowFault the VMCB describes that exit.
type reason uint8

const (
	reasonExit        reason = iota // the exit code in the VMCB
	reasonLength                    // Go must find the length of the instruction
	reasonMove                      // reasonExit, and Go shall decode the instruction for the next time
	reasonShadowFault               // a nested page fault of L2 under L1's table
	reasonSuspectGP                 // nested_erratum.go
	reasonPage                      // Go shall provide a page of L1
	reasonSync                      // Go shall synchronize the shadow tables
	reasonAgain                     // Go shall only enter again
	reasonEOIFlag                   // Go shall look up the flag of the paravirtual EOI
	reasonKick                      // RequestExit
	reasonDeadline                  // RunUntil has passed
	reasonINIT
	reasonSIPI       // reasonData is the vector
	reasonIntrWindow // interrupts are open
	reasonEOI        // reasonData is the vector
	reasonShutdown   // an exception met #DF
)

// run is the nucleus's way to run a vCPU until something else is due. It is on
// the nucleus's stack, with interrupts disabled and no P.
func run(g *nucleus.Guest, words *nucleus.VendorWords) nucleus.Verdict {
	c := guestMem(g)
	p := cpuRecord(words)
	start := reg.ReadTSC()
	guestTicks := c.area.GuestTicks
	c.now = start
	// From here a stage-2 flush waits for this vCPU.
	c.active.Store(1)
	c.beginTurn(p)
	v := c.loop(p)
	if c.loaded != 0 {
		c.saveFPU(p)
		if c.drLive != 0 {
			c.saveDR()
		}
	}
	c.active.Store(0)
	ran := uint64(0)
	if c.left > start { // the guest was entered; what follows its last exit is short
		ran = c.left - start
	}
	g.RunTicks += ran
	c.area.HostTicks += ran - (c.area.GuestTicks - guestTicks)
	return v
}

// wanted reports to the nucleus whether run would return to Go at once.
func wanted(g *nucleus.Guest) bool {
	return guestMem(g).area.Request.Load()&vcpu.RequestExit != 0
}

// loop enters the guest until a verdict is due.
func (c *vcpuMem) loop(p *perCPU) nucleus.Verdict {
	if c.again != 0 {
		c.again = 0
		v, stop := c.handle()
		c.resumeLen = 0
		if stop {
			return v
		}
	}
	for {
		if nucleus.PreemptOn(p.words()) {
			return nucleus.VerdictPreempt
		}
		// A wake-up that comes after this line forces an exit or is seen by
		// the nucleus when it blocks the guest; one from before is about
		// something that prepare looks at below.
		c.guest.Seen()
		if v, stop := c.prepare(); stop {
			return v
		}
		if c.rearm != 0 {
			c.rearm = 0
			c.guest.Arm()
		}
		if c.loaded == 0 {
			c.loadFPU(p)
			if c.vmcb.Save.DR7&x86.DR7Enable != 0 {
				c.loadDR() // breakpoints are on
			}
		}
		if c.shadow() {
			c.noteShadow()
		}
		c.useASID(&p.asid, p.number)
		if c.pvEOI.wanted != 0 {
			c.offerEOI()
		}
		if !c.inL2 {
			enter(c)
			nucleus.AfterExit()
			c.afterExit()
		} else if c.runL2() {
			continue
		}
		switch code := ExitCode(c.vmcb.Control.ExitCode); {
		case code >= ExitINTR && code <= ExitINIT: // the host's interrupt, NMI, SMI or INIT
			c.area.CountFast(vcpu.KindExtInt)
			nucleus.TakeInterrupts()
		case code == ExitIOIO && c.step.on == 0: // the most frequent exit that needs Go
			c.reason = reasonExit
			return nucleus.VerdictExit
		default:
			if v, stop := c.handle(); stop {
				return v
			}
		}
	}
}

// beginTurn prepares the vCPU for the CPU that it is on now.
func (c *vcpuMem) beginTurn(p *perCPU) {
	c.hostPA = p.hostVMCB
	if p.lastVCPU != c.id {
		// The branch predictors are another guest's.
		if c.features&featureIBPB != 0 && p.lastVCPU != 0 {
			reg.WriteMSR(x86.MSRPredCmd, x86.PredCmdIBPB)
		}
		if c.features&featureFXLeak != 0 {
			forgetFPUPointers() // the x87's instruction and data pointers are that guest's too
		}
		p.lastVCPU = c.id
	}
	if c.asid.cpu != p.number { // this CPU has cached no field of the VMCB
		c.vmcb.Control.Clean = 0
		c.busy = 1
		if c.area.GuestTicks != 0 {
			c.area.Moves++
		}
	}
	if c.features&featureRDTSCP != 0 && p.tscAux != c.tscAux {
		reg.WriteMSR(x86.MSRTSCAux, c.tscAux)
		p.tscAux = c.tscAux
	}
	if c.features&(featureTSCRatio|featureSSBD) != 0 {
		c.useHostRegisters(p)
	}
}

// useASID gives the entry a valid address space identifier. Nothing may come
// between it and the entry: a flush that TLB_CONTROL asks for here protects
// the identifiers that other vCPUs get later.
func (c *vcpuMem) useASID(cpu *cpuASID, number uint32) {
	ctl := &c.vmcb.Control
	if g := c.area.VMArea().Stage2Generation.Load(); g != c.ack.Load() {
		c.ack.Store(g)
		c.asid.asid = 0
	}
	if cpu.valid(&c.asid, number) {
		return
	}
	ctl.TLBControl = cpu.take(&c.asid, number)
	ctl.GuestASID = c.asid.asid
	ctl.dirty(CleanASID)
}

// prepare decides what the guest finds when it is entered, or that it is not.
// After most exits that end here nothing has changed since the last entry:
// then only what other CPUs and time change is looked at.
func (c *vcpuMem) prepare() (nucleus.Verdict, bool) {
	a := &c.area
	if c.busy == 0 && a.Request.Load()|a.PendingIRQ.Load()|a.ExtINT.Load() == 0 && !c.timeDue() &&
		c.vmcb.Control.TSCOffset == a.TSCOffset {
		return 0, false
	}
	return c.prepareAll()
}

// timeDue reports whether the timer or the deadline have come or changed.
func (c *vcpuMem) timeDue() bool {
	return c.now > c.times.Quiet || c.area.VMArea().RunUntil.Load() != c.times.Until
}

// prepareAll makes all checks before an entry: requests, deadlines, halts and events. It leaves busy set if the next
// entry needs these checks again although nothing else will set it.
func (c *vcpuMem) prepareAll() (nucleus.Verdict, bool) {
	a := &c.area
	c.busy = 1
	if a.Request.Load() != 0 && c.takeRequests() {
		return nucleus.VerdictExit, true
	}
	if (c.now > c.times.Quiet || c.times.Changed(a)) && c.checkDeadlines() {
		return nucleus.VerdictExit, true
	}
	if c.pvEOI.stale != 0 {
		c.reason = reasonEOIFlag
		return nucleus.VerdictExit, true
	}
	if c.tripleFault != 0 {
		c.tripleFault = 0
		c.reason = reasonShutdown
		return nucleus.VerdictExit, true
	}
	ordinary := true
	if c.nesting {
		var v nucleus.Verdict
		var stop bool
		if v, stop, ordinary = c.prepareNested(); stop {
			return v, true
		}
	}
	if ordinary {
		if a.Parked.Load() != 0 || a.Activity != uint32(x86.ActivityRunning) && !c.wakes() {
			return nucleus.VerdictHalt, true
		}
		if c.nmi.pending != 0 {
			c.takeNMI()
		}
		if c.pullInterrupts() {
			return nucleus.VerdictExit, true
		}
	}
	c.loadTPR()
	if off := a.TSCOffset; c.vmcb.Control.TSCOffset != off {
		c.vmcb.Control.TSCOffset = off
		c.vmcb.Control.dirty(CleanI)
	}
	c.loadEvent()
	ctl := &c.vmcb.Control
	if ctl.EventInj == 0 && c.nmi == (nmiState{}) && c.step.on == 0 && c.window == 0 &&
		ctl.VIntr&windowBits == 0 && ctl.InterceptCRWrite&InterceptCR8Write == 0 {
		c.busy = 0
	}
	return 0, false
}

// takeRequests serves the requests of other CPUs. It reports true if Go has to act; the remaining requests then stay
// pending.
func (c *vcpuMem) takeRequests() (toGo bool) {
	if reg.TimerIsClock() && c.features&featureTimer == 0 {
		c.leaveTSC()
	}
	var do, asked uint32
	if c.nesting && c.nested().initHeld {
		do, asked = loop.TakeRequestsBehindINIT(&c.area)
	} else {
		do, asked = loop.TakeRequests(&c.area)
	}
	if do&vcpu.RequestFlush != 0 {
		c.flushTLB()
	}
	if do&vcpu.RequestNMIs != 0 {
		c.holdNMI(do)
	}
	switch asked {
	case vcpu.RequestINIT:
		c.reason = reasonINIT
		if c.nesting && (c.inL2 || !c.gif()) {
			c.nested().initHeld, c.reason = true, reasonAgain
		}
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
	s := &c.vmcb.Save
	wake := c.event != 0 || c.nmi.pending != 0 && !c.nmi.masked(s.RIP)
	if !wake && s.RFLAGS&x86.FlagIF != 0 {
		_, irq := apic.Pending(a)
		wake = irq || apic.ExtINT(a) || c.window != 0
	}
	if wake {
		a.Activity = uint32(x86.ActivityRunning)
	}
	return wake
}

// afterExit puts the results of an entry where they belong.
func (c *vcpuMem) afterExit() {
	ctl := &c.vmcb.Control
	if c.features&featureTimer != 0 {
		c.timeEntryByClock()
	}
	c.now = c.left
	c.area.GuestTicks += c.left - c.entered
	ctl.TLBControl = TLBDoNothing
	if c.features&featureClean != 0 {
		ctl.Clean = cleanAll
	}
	if c.pvEOI.offered != 0 {
		c.settleEOI()
	}
	if c.shadowAt != 0 {
		c.keepShadow()
	}
	if c.step.on != 0 && ExitCode(ctl.ExitCode) != ExitExcp+x86.VectorDB {
		c.cancelStep()
	}
	cut := c.offered != offerNone && c.settleOffer()
	if ctl.ExitIntInfo&EventV != 0 && !cut {
		c.takeBack()
	}
	if c.foreign != 0 {
		c.mendCode64()
	}
	c.syncTPR()
}
