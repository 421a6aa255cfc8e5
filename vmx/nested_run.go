package vmx

// This file is part of the loop in the nucleus. It runs a vCPU with two levels. A function here that reports that it is
// not done has set reason to what Go must do first.

import (
	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/vmx/vmcs12"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// turn runs the vCPU through its phases, in L1 and in L2, until the nucleus or Go has to act.
func (n *nestedMem) turn(p *perCPU) (v nucleus.Verdict) {
	if n.timerWakes {
		n.timerWakes = false
		n.guest.WakeTSC = n.times.Quiet + 1
		n.rearm = 1
		n.busy = 1
	}
	for stop := false; !stop; {
		switch n.phase {
		case phaseL1:
			v, stop = n.runL1(p)
		case phaseEntering, phaseL2:
			v, stop = n.runL2(p)
		default:
			if !n.advance() {
				return n.suspend()
			}
		}
	}
	return v
}

// advance finishes a phase in which no guest code runs.
func (n *nestedMem) advance() (done bool) {
	switch n.phase {
	case phaseEntryLoad:
		return n.serveList(vmcs12.EntryLoad, phaseEntering)
	case phaseExitLoad:
		return n.serveList(vmcs12.ExitLoad, phaseL1)
	}
	return n.finishExit()
}

// suspend returns to Go from a phase that cannot advance. A pause or an expired lease is reported first, since the
// missing page may never arrive.
func (n *nestedMem) suspend() nucleus.Verdict {
	a := &n.area
	n.guest.Seen()
	switch {
	case a.Request.Load()&vcpu.RequestExit != 0:
		a.Request.And(^uint32(vcpu.RequestExit))
		n.reason = reasonKick
	case !n.checkDeadlines() && a.Parked.Load() != 0:
		return nucleus.VerdictHalt
	}
	return nucleus.VerdictExit
}

// idL2 in vcpuHead.id makes L2 another guest for the branch predictors.
const idL2 = 1 << 63

// setPhase begins a phase.
func (n *nestedMem) setPhase(to phase) {
	n.phase, n.listIndex, n.answer = to, 0, vcpu.MSRUnknown
}

// switchLevel begins a phase of the other level.
func (n *nestedMem) switchLevel(to phase) {
	n.setPhase(to)
	n.id &^= idL2
	if n.inL2() {
		n.id |= idL2
	}
	n.held = 0
	n.offered = 0
	n.busy = 1
	n.controlsDue = true
	n.want(windows, false)
}

// runL1 runs L1 in the ordinary loop, and emulates the exits that concern VMX operation.
func (n *nestedMem) runL1(p *perCPU) (v nucleus.Verdict, stop bool) {
	if p.lastVCPU != n.id {
		p.lastVCPU = n.id
		if n.features&featureIBPB != 0 {
			reg.WriteMSR(x86.MSRPredCmd, x86.PredCmdIBPB)
		}
	}
	if n.controlsDue {
		n.writeL1Controls()
	}
	if n.dirty == partAll {
		n.settlePendingDebug()
		n.writeRegisters()
	}
	if !n.shadowLive && n.shadowing() {
		n.fillShadow()
	}
	switch v = n.loop(p); {
	case v != nucleus.VerdictExit:
	case n.reason == reasonINIT && n.vmxOn:
		n.initHeld = true
		return v, false
	case n.reason != reasonExit:
	case isVMXInstruction(n.exitReason):
		n.vmxInstruction()
		return v, n.reason != reasonExit
	case n.exitReason == uint32(vmcs.ExitReasonCR) && n.vmxOn && n.clearsFixedBit():
		n.raise(x86.VectorGP, true, 0)
		return v, false
	}
	return v, true
}

// writeRegisters writes all copies of registers to the VMCS, which is faster than writeBack when all parts are dirty.
func (n *nestedMem) writeRegisters() {
	vmwriteRegisters(&fieldOf, &n.regs)
	n.dirty = 0
}

// fetchRegisters reads all registers from the VMCS. It keeps the copies of the read shadows, because the VMCS has them
// merged with L1's.
func (n *nestedMem) fetchRegisters() {
	if n.valid == partAll || n.dirty != 0 || n.stepped != 0 {
		n.fetch(partAll)
		return
	}
	r := &n.regs
	cr0, cr4 := r[regCR0Shadow], r[regCR4Shadow]
	vmreadRegisters(&fieldOf, r)
	r[regCR0Shadow], r[regCR4Shadow], n.valid = cr0, cr4, partAll
	if n.features&featureClosed != 0 {
		n.noteBlocking()
	}
}

// runL2 enters L2 once, and handles the exit.
func (n *nestedMem) runL2(p *perCPU) (v nucleus.Verdict, stop bool) {
	if n.now > n.closedBy {
		n.takeHostInterrupts()
	}
	if nucleus.PreemptOn(p.words()) {
		return nucleus.VerdictPreempt, true
	}
	n.guest.Seen()
	if v, stop = n.prepareL2(); stop || n.phase == phaseExiting {
		return v, stop
	}
	if n.rearm != 0 {
		n.rearm = 0
		n.guest.Arm()
	}
	if g := n.area.VMArea().Stage2Generation.Load(); n.tlbOf != p.number+1 || g != n.ack.Load() {
		n.useTLB(p, g)
		n.controlsDue = true // it may have switched the page-modification log
	}
	if n.regs[regDR7]&x86.DR7Enable != 0 && n.live&liveDR == 0 {
		n.loadDR()
	}
	if !n.writeL2Controls() {
		return nucleus.VerdictExit, true
	}
	n.useL2TLB()
	if n.loaded == 0 && n.registersDue(p) {
		n.loadRegisters(p)
	}
	n.writeL2State()
	if uint8(n.regs[regRFLAGS]>>flagIFShift&1) == n.timed {
		n.limitEntry()
	}
	p.lastVCPU = n.id
	status, limited := n.enterFor(n.timeLimit())
	if status != 0 {
		n.failed(status)
		return nucleus.VerdictExit, true
	}
	n.noteExit()
	return n.exitL2(p, limited)
}

// writeL2State gives the processor L2's event and its changed registers.
func (n *nestedMem) writeL2State() {
	v := &n.v12
	if n.phase == phaseEntering {
		if v.EntryEvent&vmcs.EventValid != 0 && !n.listDue {
			n.injectForL1()
		}
		n.regs[regPendingDebug] = v.PendingDebug
		n.writeRegisters()
		n.writeReadShadows()
		return
	}
	if n.event != 0 {
		n.monitorTrap = false // the processor traps after the delivery
		n.loadEvent()
	}
	if dirty := n.dirty; dirty&^partIP != 0 {
		n.writeBack()
		if dirty&partMode != 0 {
			n.writeReadShadows()
		}
	}
}

// enterFor enters the guest for at most that many ticks of the host's TSC, unless that is never. limited
// says that an exit by the preemption timer is due to this limit.
func (n *nestedMem) enterFor(ticks uint64) (status uint64, limited bool) {
	if ticks == never {
		return enter(&n.vcpuMem), false
	}
	if ticks != 0 {
		ticks = min(ticks>>n.timerShift+2, 1<<32-1) // some processors miscount from 1
	}
	pin := vmread(uint64(vmcs.FieldPinBasedControls))
	if pin&vmcs.PinPreemptionTimer != 0 && n.timerValue < ticks { // limitEntry has armed an earlier one
		return enter(&n.vcpuMem), false
	}
	vmwrite(uint64(vmcs.FieldPinBasedControls), pin|vmcs.PinPreemptionTimer)
	vmwrite(uint64(vmcs.FieldPreemptionTimer), ticks)
	status = enter(&n.vcpuMem)
	vmwrite(uint64(vmcs.FieldPinBasedControls), pin)
	vmwrite(uint64(vmcs.FieldPreemptionTimer), n.timerValue)
	return status, true
}
