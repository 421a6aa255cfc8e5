package hv

import (
	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
)

// hypercall handles a hypercall that the fast path leaves to Go. Run skips the instruction.
func (c *cpu) hypercall(e *vcpu.Exit) bool {
	switch s := c.store(x86.GroupCR | x86.GroupSeg); {
	case c.area.HyperV.Load()&vcpu.HyperVCalls == 0:
		c.answer(&c.area.GPR, s.CPL, s.Mode64())
	case s.CPL != 0 || s.CR0&x86.CR0PE == 0:
		return c.survives(c.emul.RaiseUD(e))
	default:
		c.board.machine.HyperV().Hypercall(&c.area.GPR, s.Mode64())
	}
	return true
}

// answer puts the result of KVM's hypercall in gpr into its RAX. Its arguments are in
// RBX and RCX.
func (c *cpu) answer(gpr *[x86.NumGPR]uint64, cpl uint8, mode64 bool) {
	v, ok := vcpu.FastHypercall(gpr[x86.RAX], cpl, mode64)
	if !ok {
		at, kind := vcpu.HypercallRAX(gpr[x86.RBX], mode64), vcpu.HypercallRAX(gpr[x86.RCX], mode64)
		v = vcpu.HypercallRAX(c.pairClocks(memory.GPA(at), kind), mode64)
	}
	gpr[x86.RAX] = v
}

// pairClocks writes the wall time paired with the vCPU's TSC, for Linux's ptp_kvm clock.
func (c *cpu) pairClocks(at memory.GPA, kind uint64) uint64 {
	const wallClock = 0 // KVM_CLOCK_PAIRING_WALLCLOCK
	if kind != wallClock {
		return vcpu.HypercallUnsupported
	}
	if err := c.board.machine.Clock().Pair(c.id, at); err != nil {
		return vcpu.HypercallFault
	}
	return 0
}
