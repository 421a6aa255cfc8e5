package svm

// This file is part of the loop in the nucleus. It finishes the accesses to the
// xAPIC page that drivers make: a MOV of 32 bits in 64-bit mode, which Go has
// decoded once (package code). Everything else goes to Go.

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/loop"
	"ringo/x86"
)

// onAPICPage reports whether the nested page fault in the VMCB is a plain access
// to this vCPU's xAPIC page.
func (c *vcpuMem) onAPICPage() bool {
	ctl, s := &c.vmcb.Control, &c.vmcb.Save
	const is, not = npfFinal, npfTable | x86.PFFetch
	return ctl.ExitInfo1&(is|not) == is && ctl.ExitIntInfo&EventV == 0 &&
		s.RFLAGS&loop.UnusualFlags == 0 && c.step.on == 0 &&
		s.EFER&x86.EFERLMA != 0 && s.CS.Attrib&attribL != 0 && loop.OnAPICPage(&c.area, ctl.ExitInfo2)
}

// exitNPF serves a nested page fault.
func (c *vcpuMem) exitNPF() (nucleus.Verdict, bool) {
	if c.shadowed() {
		c.reason = reasonShadowFault
		return nucleus.VerdictExit, true
	}
	if !c.onAPICPage() {
		return nucleus.VerdictExit, true
	}
	p := c.place()
	e := c.code.At(p.RIP)
	if !e.Holds(&p) {
		c.reason = reasonMove
		return nucleus.VerdictExit, true
	}
	ctl, s, gpr := &c.vmcb.Control, &c.vmcb.Save, &c.area.GPR
	gpr[x86.RAX], gpr[x86.RSP] = s.RAX, s.RSP
	act, ok := loop.MoveAPIC(&c.area, e.Move(), ctl.ExitInfo2, ctl.ExitInfo1&x86.PFWrite != 0, c.left)
	if !ok {
		return nucleus.VerdictExit, true
	}
	s.RAX, s.RSP = gpr[x86.RAX], gpr[x86.RSP]
	c.area.CountFast(vcpu.KindStage2)
	c.stepOver(p.RIP + e.Length())
	if act != 0 && c.actAPIC(act) == loop.DoneEOI {
		c.reason = reasonEOI
		return nucleus.VerdictExit, true
	}
	return 0, false
}
