package svm

// This file is part of the loop in the nucleus. It enters L2 once, and decides whether L1 or Ringo handles the exit.
//
// L1's controls are in the VMCB only from that entry to its exit. At all other times the VMCB has the host's own
// controls, so the rest of the loop treats both levels alike and cannot clear an intercept of L1.

import (
	"ringo/nucleus"
	"ringo/x86"
)

// hostControls saves the host's controls while L1's are merged into the VMCB.
type hostControls struct {
	intercepts       intercepts
	vintr, tscOffset uint64
	assists          uint64
	pauseFilter      uint16
	// window says that the host uses V_IRQ for an interrupt window, or is single-stepping. L1's virtual interrupt must
	// wait then.
	window bool
	// event was injected at rip.
	event, rip uint64
}

// runL2 enters L2 once. It reports true if the exit is dealt with, and false if the host must handle it like one of L1.
func (c *vcpuMem) runL2() bool {
	var host hostControls
	c.mergeControls(&host)
	if n := c.nested(); n.forceExit || c.mayRepeatEvent() {
		n.forceExit = false
		nucleus.ForceExit()
	}
	enter(c)
	nucleus.AfterExit()
	return c.afterL2(&host)
}

// mergeControls adds L1's controls to the host's. It only ever adds intercepts, and copies no address from L1.
func (c *vcpuMem) mergeControls(host *hostControls) {
	n, ctl := c.nested(), &c.vmcb.Control
	k, all := &n.controls, ctl.intercepts()
	*host = hostControls{
		intercepts: *all, vintr: ctl.VIntr, tscOffset: ctl.TSCOffset, assists: ctl.LBRVirtualization,
		pauseFilter: ctl.PauseFilterCount, window: ctl.VIntr&windowBits != 0 || c.step.on != 0,
		event: ctl.EventInj, rip: c.vmcb.Save.RIP,
	}
	all[0] |= k.intercepts[0]
	all[1] |= k.intercepts[1]
	all[2] |= k.intercepts[2] | interceptMisc2 // the assists are L1's alone
	ctl.LBRVirtualization = 0
	ctl.TSCOffset += k.tscOffset
	if k.intercepts.has(ExitPAUSE) {
		ctl.PauseFilterCount = 0
	}
	var fromL1 uint64
	if k.masksInterrupts() {
		fromL1 = VTPRMask
	}
	if !host.window {
		fromL1 |= windowBits | VINTRVectorMask
	}
	ctl.VIntr = ctl.VIntr&^(fromL1|VGIFEnable|VGIF) | k.vintr&fromL1
	if !c.gif() {
		ctl.VIntr &^= VIRQ
		host.window = true
	}
	if c.features&featureEmulated != 0 && ctl.VIntr&VIRQ != 0 {
		ctl.InterceptCRWrite |= InterceptCR8Write // tcg.go
	}
	ctl.dirty(CleanTPR)
	if k.paging {
		if root := uint64(n.cache.Root(c.area.VMArea(), n.key())); root != ctl.NCR3 {
			ctl.NCR3 = root
			ctl.dirty(CleanNP)
		}
	}
}

// afterL2 restores the host's controls, and reflects the exit to L1 if L1 intercepts it. Its result is runL2's.
func (c *vcpuMem) afterL2(host *hostControls) bool {
	n, ctl := c.nested(), &c.vmcb.Control
	k, stepped := &n.controls, c.step.on != 0
	if c.features&featureEmulated != 0 && !host.window {
		c.mendVirtualInterrupt(host.event)
	}
	if !host.window {
		k.vintr &^= ^ctl.VIntr & VIRQ
	}
	k.vintr = k.vintr&^VTPRMask | ctl.VIntr&VTPRMask
	if !k.masksInterrupts() {
		host.vintr = host.vintr&^VTPRMask | ctl.VIntr&VTPRMask
	}
	*ctl.intercepts(), ctl.VIntr, ctl.TSCOffset = host.intercepts, host.vintr, host.tscOffset
	ctl.LBRVirtualization, ctl.PauseFilterCount = host.assists, host.pauseFilter
	if (ctl.ExitIntInfo^host.event)&(EventV|EventTypeMask|EventVectorMask) != 0 || c.vmcb.Save.RIP != host.rip {
		c.injectedSoft, n.injected = 0, false // the injected event has been delivered
	}
	c.afterExit()

	code := ExitCode(ctl.ExitCode)
	switch code {
	case ExitINTR, ExitNMI, ExitSMI, ExitINIT, ExitExcp + x86.VectorMC:
		return false
	case ExitInvalid, exitInvalid32, ExitShutdown:
		return c.exitUndefined(code)
	case ExitVINTR:
		if host.window {
			return false
		}
	case ExitExcp + x86.VectorDB:
		if stepped {
			return false // raise tells L1 of a #DB that is not the step's
		}
	case ExitCRWrite: // hides the selective intercept while L2 has CR0.CD set, so L1 gets changes of TS too
		if !k.intercepts.has(code) && k.intercepts.has(ExitCR0SelWr) {
			code, ctl.ExitCode = ExitCR0SelWr, uint64(ExitCR0SelWr)
		}
	case ExitVMMCALL:
		if !k.intercepts.has(code) {
			c.raise(x86.VectorUD, false, 0)
			return true
		}
	}
	if !k.intercepts.has(code) || code == ExitIOIO && !c.portIntercepted() || code == ExitMSR && !c.msrIntercepted() {
		return n.pageDue // the instruction runs again when the permission map is there
	}
	c.area.CountFast(kindOf(code))
	c.reflect()
	return true
}

// exitUndefined handles a refused entry or a shutdown, after which the state in the VMCB is undefined. After a refused
// entry it may be the host's state, which L1 must not see.
func (c *vcpuMem) exitUndefined(code ExitCode) bool {
	n := c.nested()
	c.event = 0
	if code != ExitShutdown {
		c.loadLevel(&n.l1)
		c.leaveL2(ExitInvalid, 0, 0)
		return true
	}
	if n.controls.intercepts.has(ExitShutdown) {
		s := &c.vmcb.Save
		s.CR2, s.DR6, s.GPAT = n.l1.cr2, n.l1.dr6, n.l1.pat // which L1 would inherit
		c.leaveL2(ExitShutdown, 0, 0)
	}
	return n.exit.pending
}
