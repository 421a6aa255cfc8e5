package svm

// This file is part of the loop in the nucleus. It emulates VMRUN and #VMEXIT for L1 (APM volume 2, sections 15.5 and
// 15.6).

import (
	"ringo/nucleus/reg"
	"ringo/x86"
)

// nestedExit is an exit to L1. It is pending until L1's VMCB can be written, and L2 does not run meanwhile.
type nestedExit struct {
	pending                           bool
	fetched                           uint8
	bytes                             [15]byte
	code, info1, info2, intInfo, nrip uint64
}

// vmrun switches to L2, whose VMCB is at gpa. L1 will continue at next.
func (c *vcpuMem) vmrun(vmcb *VMCB, gpa, next uint64) {
	n, from := c.nested(), &vmcb.Control
	var l2 levelState
	l2.copyFrom(&vmcb.Save)
	n.controls.copyFrom(from)
	event, nrip := from.EventInj&offeredEvent, from.NRIP
	flush, shadow := uint8(from.TLBControl), from.InterruptShadow&ShadowActive

	c.storeLevel(&n.l1)
	valid := n.controls.sanitize(&n.offer, n.l1.efer)
	if !n.controls.paging {
		l2.pat = n.l1.pat
	}
	if !valid || !l2.offered(&n.offer, c.area.VMArea().CR4) || !l2.consistent(&n.offer) || illegalEvent(event) ||
		l2.pat != n.l1.pat && !x86.ValidPAT(l2.pat) {
		from.ExitCode = uint64(ExitInvalid)
		from.ExitInfo1 = 0
		from.ExitInfo2 = 0
		from.ExitIntInfo = 0
		c.setGIF(false)
		c.stepOver(next)
		return
	}
	n.vmcb, n.l1.rip = gpa, next
	c.switchLevel(true)
	c.loadLevel(&l2)
	c.vmcb.Control.InterruptShadow = shadow
	c.setGIF(true)
	c.followFlush(flush)
	if l2.dr7&x86.DR7Enable != 0 && c.loaded != 0 && c.drLive == 0 {
		c.loadDR()
	}
	if event&EventV == 0 {
		return
	}
	c.event, n.injected = event, true
	if eventType(event) == EventTypeSoft || softException(event) {
		c.eventSoft, c.eventRIP = 1, l2.rip
		if n.offer.nrip {
			c.eventRIP = nrip
		}
	}
}

// followFlush carries out the TLB_CONTROL of L1's VMRUN. All ASIDs that L1 assigns share one host ASID, so a change of
// the ASID or of the nested page table needs a flush too.
func (c *vcpuMem) followFlush(tlbControl uint8) {
	n, key := c.nested(), ^uint64(0)
	if n.controls.paging {
		key = n.key()
	}
	if tlbControl == TLBDoNothing && n.controls.asid == n.lastASID && key == n.lastKey {
		return
	}
	c.asid.asid = 0
	if tlbControl == TLBFlushAll {
		n.parked.asid = 0
	}
	n.lastASID, n.lastKey = n.controls.asid, key
	n.syncDue = n.syncDue || c.area.VMArea().Shadow.Stale.Load() != 0
}

// switchLevel gives the VMCB the other level's ASID, stage-2 table and MSR permission map, and clears the pending
// event. The caller exchanges the registers.
func (c *vcpuMem) switchLevel(toL2 bool) {
	n, ctl, ack := c.nested(), &c.vmcb.Control, c.ack.Load()
	cpu := c.asid.cpu
	c.asid, n.parked = n.parked, c.asid
	if n.parkedAck != ack || c.asid.cpu != cpu {
		c.asid = guestASID{cpu: cpu}
	}
	n.parkedAck = ack
	ctl.GuestASID = c.asid.asid
	ctl.NCR3 = n.l1Root
	ctl.MSRPMBasePA = n.l1MSRPM
	ctl.Clean = 0
	c.inL2, c.codeTag, c.busy = toL2, 0, 1
	if toL2 {
		ctl.MSRPMBasePA = n.l2MSRPM
		if n.controls.paging {
			c.codeTag = codeTagShadowed
		}
	}
	n.mergeDue = toL2
	n.injected = false
	n.forceExit = false
	n.exit.pending = false
	c.event, c.eventSoft, c.eventHasCR2 = 0, 0, 0
	c.pvEOI.wanted, c.nmi.iret, c.nmi.iretRIP = 0, 0, 0
}

// shadowed reports whether the running level is an L2 under L1's nested page table.
func (c *vcpuMem) shadowed() bool { return c.codeTag != 0 }

// leaveL2 begins an exit to L1 that the processor has not made. An event that was being delivered is reported to L1 in
// EXITINTINFO.
func (c *vcpuMem) leaveL2(code ExitCode, info1, info2 uint64) {
	x := &c.nested().exit
	if x.pending {
		return
	}
	*x = nestedExit{pending: true, code: uint64(code), info1: info1, info2: info2, intInfo: c.event}
	if c.eventSoft != 0 {
		x.nrip = c.eventRIP
	}
	c.event = 0
	c.eventSoft = 0
	c.eventHasCR2 = 0
	c.busy = 1
}

// reflect begins an exit to L1 with the information of the processor's last exit.
func (c *vcpuMem) reflect() {
	ctl, x := &c.vmcb.Control, &c.nested().exit
	x.pending = true
	x.code = ctl.ExitCode
	x.info1 = ctl.ExitInfo1
	x.info2 = ctl.ExitInfo2
	x.intInfo = ctl.ExitIntInfo
	x.nrip = ctl.NRIP
	x.fetched = ctl.FetchedBytes
	x.bytes = ctl.GuestBytes
	c.event = 0
	c.eventSoft = 0
	c.eventHasCR2 = 0
	c.busy = 1
}

// finishExit writes the pending exit and L2's registers to L1's VMCB, and switches to L1. If that page is missing, the
// exit stays pending.
func (c *vcpuMem) finishExit() {
	n, s := c.nested(), &c.vmcb.Save
	vmcb := c.guestVMCB(n.vmcb, true)
	if vmcb == nil {
		return
	}
	to, x := &vmcb.Control, &n.exit
	to.ExitCode = x.code
	to.ExitInfo1 = x.info1
	to.ExitInfo2 = x.info2
	to.ExitIntInfo = x.intInfo
	to.EventInj = 0
	if n.offer.nrip {
		to.NRIP = x.nrip
	}
	if n.offer.decode {
		to.FetchedBytes, to.GuestBytes = x.fetched, x.bytes
	}
	if ExitCode(x.code) != ExitInvalid {
		var l2 levelState
		c.storeLevel(&l2)
		l2.copyTo(&vmcb.Save)
		if n.controls.paging {
			vmcb.Save.GPAT = s.GPAT
		} else {
			n.l1.pat = s.GPAT
		}
		to.VIntr = to.VIntr&^(VTPRMask|VIRQ) | n.controls.vintr&(VTPRMask|VIRQ)
		to.InterruptShadow = c.vmcb.Control.InterruptShadow & ShadowActive
	}
	n.l1.cr2, n.l1.dr6, n.l1.dr7 = s.CR2, s.DR6, x86.DR7Reserved
	c.switchLevel(false)
	c.loadLevel(&n.l1)
	c.setGIF(false)
	c.stepOver(n.l1.rip)
	c.area.Activity = uint32(x86.ActivityRunning)
	c.area.ReflectedExits++
	if c.features&featureIBPB != 0 {
		reg.WriteMSR(x86.MSRPredCmd, x86.PredCmdIBPB) // to the predictors both levels are the same guest
	}
}
