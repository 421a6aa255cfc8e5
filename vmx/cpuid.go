package vmx

// This file is part of the loop in the nucleus.

import (
	"ringo/vcpu"
	"ringo/vcpu/loop"
	"ringo/x86"
)

// exitCPUID answers CPUID from the Area. The bits of CR4 that CPUID shows are the
// host's to write, so the read shadow has them. It reports false if Go must answer.
func (c *vcpuMem) exitCPUID() bool {
	c.launched = 1
	rax := &c.area.GPR[x86.RAX]
	e := loop.CPUID(&c.area, &c.cpuidHint, uint32(*rax), c.regs[regCR4Shadow], c.xcr0)
	if e == nil {
		return false
	}
	*rax = uint64(e.EAX)
	c.area.CountFast(vcpu.KindCPUID)
	c.stepOver()
	return true
}
