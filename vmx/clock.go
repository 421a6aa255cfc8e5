package vmx

// This file is part of the loop in the nucleus. It gives guests a TSC when the processor's TSC cannot be trusted, and
// the host's clock is a timer (nucleus.Clock). A guest then exits at each RDTSC.

import (
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/vmcs"
)

// leaveTSC is for a vCPU that has run with the processor's TSC until now.
func (c *vcpuMem) leaveTSC() {
	c.features |= featureTimer
	c.want(vmcs.PrimaryRDTSCExiting, true)
	c.clock = c.now
}

// exitTSC answers RDTSC and RDTSCP with the time of the exit.
func (c *vcpuMem) exitTSC(withAux bool) {
	a := &c.area
	v := a.GuestTSC(c.now)
	a.GPR[x86.RAX], a.GPR[x86.RDX] = uint64(uint32(v)), v>>32
	if withAux {
		a.GPR[x86.RCX] = uint64(uint32(c.tscAux))
	}
	c.area.CountFast(vcpu.KindInsn)
	c.stepOver()
}

// timeEntryByClock replaces the TSC values that the stub has read by the host's clock. The guest's time counts from the
// loop's last reading of that clock.
func (c *vcpuMem) timeEntryByClock() {
	c.entered, c.now = c.clock, reg.ReadTSC()
	c.clock = c.now
}
