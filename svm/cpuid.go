package svm

// This file is part of the loop in the nucleus.

import (
	"ringo/nucleus"
	"ringo/vcpu"
	"ringo/vcpu/loop"
	"ringo/x86"
)

// exitCPUID answers CPUID from the Area, if the answer is there.
func (c *vcpuMem) exitCPUID() (nucleus.Verdict, bool) {
	next, ok := c.nextRIP()
	if !ok {
		return c.needLength()
	}
	s := &c.vmcb.Save
	leaf := uint32(s.RAX)
	if leaf == x86.CPUIDXSAVE && c.features&featureEmulated != 0 && c.loaded != 0 && c.saveMask != 0 {
		c.readXCR0()
	}
	e := loop.CPUID(&c.area, &c.cpuidHint, leaf, s.CR4, c.xcr0)
	if e == nil {
		return nucleus.VerdictExit, true
	}
	s.RAX = uint64(e.EAX)
	c.area.CountFast(vcpu.KindCPUID)
	c.stepOver(next)
	return 0, false
}
