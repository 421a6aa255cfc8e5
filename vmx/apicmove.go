package vmx

// This file is part of the loop in the nucleus, but for learn. It finishes the
// accesses to the xAPIC page that the processor leaves to software: a MOV of 32
// bits in 64-bit mode, which Go has decoded once (package code). Everything else
// goes to Go.

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/code"
	"ringo/vcpu/loop"
	"ringo/x86"
	"ringo/x86/insn"
)

// exitAPICAccess is an access to the APIC-access page that the processor does
// not carry out. It comes before the access, as a violation of stage 2 does.
func (c *vcpuMem) exitAPICAccess() (nucleus.Verdict, bool) {
	q := c.exit.qualification
	c.exit.gpa = x86.APICBaseDefault | q&accessOffset
	switch q >> accessTypeShift & accessTypeMask {
	case accessRead:
		return c.moveAPIC(false)
	case accessWrite:
		return c.moveAPIC(true)
	}
	return nucleus.VerdictExit, true
}

// exitEPT is an access that stage 2 does not allow. The first to the page of a
// local APIC brings the APIC-access page there.
func (c *vcpuMem) exitEPT() (nucleus.Verdict, bool) {
	const is, not = eptLinearValid | eptFinal, eptFetch
	switch q := c.exit.qualification; {
	case c.exit.gpa&^x86.PageOffset4K != x86.APICBaseDefault:
	case c.apicMode >= modePage && c.area.VMArea().APICAccess.Load() == accessUntried:
		c.reason = reasonMapAPIC
	case q&(is|not) == is:
		return c.moveAPIC(q&eptWrite != 0)
	}
	return nucleus.VerdictExit, true
}

// moveAPIC carries out an access at c.exit.gpa if it is a plain one.
func (c *vcpuMem) moveAPIC(write bool) (nucleus.Verdict, bool) {
	if c.event != 0 || c.regs[regRFLAGS]&loop.UnusualFlags != 0 || !c.code64() ||
		!loop.OnAPICPage(&c.area, c.exit.gpa) {
		return nucleus.VerdictExit, true
	}
	p := c.place()
	e := c.code.At(p.RIP)
	if !e.Holds(&p) {
		c.reason = reasonLearn
		return nucleus.VerdictExit, true
	}
	c.fetch(partSP)
	sp := &c.area.GPR[x86.RSP]
	*sp = c.regs[regRSP]
	act, ok := loop.MoveAPIC(&c.area, e.Move(), c.exit.gpa, write, c.now)
	if !ok {
		return nucleus.VerdictExit, true
	}
	c.enterRegister(regRSP, partSP, *sp)
	if write && c.virtual != 0 {
		c.busy, c.statusDue = 1, statusAll // the processor does not know of it
	}
	c.area.CountFast(vcpu.KindStage2)
	c.stepTo(p.RIP + e.Length())
	if act != 0 && c.actAPIC(act) == loop.DoneEOI {
		c.reason = reasonEOI
		return nucleus.VerdictExit, true
	}
	return 0, false
}

// place is where the processor fetched the instruction that caused the exit, in
// 64-bit mode. The bits of the mode do not overlap.
func (c *vcpuMem) place() code.Place {
	c.fetch(partCR)
	return code.Place{
		RIP: c.regs[regRIP], CR3: c.regs[regCR3], Generation: c.ack.Load(),
		Mode: c.regs[regCR0]&(x86.CR0PE|x86.CR0PG) | c.regs[regCR4]&(x86.CR4PAE|x86.CR4LA57) |
			c.regs[regEFER]&x86.EFERLMA,
	}
}

// learn decodes the instruction that accessed the xAPIC page, for the next time;
// this time Go serves it.
func (v *VCPU) learn() {
	c := v.c
	p := c.place()
	p.Generation = v.vm.Area().Stage2Generation.Load()
	v.fetch.Learn(&c.code, &code.Source{
		Place: p, CR0: c.regs[regCR0], CR4: c.regs[regCR4], EFER: c.regs[regEFER], RFLAGS: c.regs[regRFLAGS],
		CPL: c.cpl(), Size: insn.Mode64,
	})
}
