package svm

// This file is part of the loop in the nucleus.

import "ringo/vcpu"

// nmiState follows NMIs through a guest. A processor blocks them from the
// delivery of one to the end of the next IRET; SVM shows the start of the
// IRET only (APM volume 2, section 15.21.9 "NMI Support").
type nmiState struct {
	pending uint8 // how many wait
	blocked uint8 // in the handler, IRET not yet reached
	iret    uint8 // at the IRET, which is at iretRIP and has not completed
	iretRIP uint64
}

// inIRET reports whether a guest at rip still has to complete that IRET.
func (n *nmiState) inIRET(rip uint64) bool { return n.iret != 0 && n.iretRIP == rip }

// masked reports whether a guest at rip blocks NMIs.
func (n *nmiState) masked(rip uint64) bool { return n.blocked != 0 || n.inIRET(rip) }

// holdNMI adds the NMIs of some requests to those that wait.
func (c *vcpuMem) holdNMI(requests uint32) {
	c.nmi.pending = vcpu.HeldNMIs(c.nmi.pending, requests, c.nmi.masked(c.vmcb.Save.RIP))
}

// returnNMI makes NMIs that wait requests again: what a vCPU still has to be told is
// where whoever saves it looks.
func (c *vcpuMem) returnNMI() {
	for ; c.nmi.pending != 0; c.nmi.pending-- {
		c.area.PostNMI()
	}
}

// reachedIRET serves VMEXIT_IRET, which comes before the instruction.
func (c *vcpuMem) reachedIRET() {
	c.interceptIRET(false)
	c.busy = 1
	if c.nmi.blocked != 0 {
		c.nmi.blocked = 0
		c.nmi.iret = 1
		c.nmi.iretRIP = c.vmcb.Save.RIP
	}
}

func (c *vcpuMem) interceptIRET(on bool) {
	ctl := &c.vmcb.Control
	old := ctl.InterceptMisc1
	ctl.InterceptMisc1 &^= InterceptIRET
	if on {
		ctl.InterceptMisc1 |= InterceptIRET
	}
	if ctl.InterceptMisc1 != old {
		ctl.dirty(CleanI)
	}
}
