package svm

// This file is part of the loop in the nucleus. It gives guests a TSC when the processor's TSC cannot be trusted, and
// the host's clock is a timer (nucleus.Clock). A guest then exits at each RDTSC.

import (
	"ringo/nucleus"
	"ringo/nucleus/reg"
	"ringo/vcpu"
	"ringo/x86"
)

// interceptTSC has the guest leave at RDTSC and RDTSCP.
func (ctl *ControlArea) interceptTSC() {
	ctl.InterceptMisc1 |= InterceptRDTSC
	ctl.InterceptMisc2 |= InterceptRDTSCP
}

// leaveTSC is for a vCPU that has run with the processor's TSC until now.
func (c *vcpuMem) leaveTSC() {
	c.features |= featureTimer
	c.vmcb.Control.interceptTSC()
	c.vmcb.Control.dirty(CleanI)
}

// exitTSC answers either instruction with the time of the exit.
func (c *vcpuMem) exitTSC(withAux bool) (nucleus.Verdict, bool) {
	next, ok := c.nextRIP()
	if !ok {
		return c.needLength()
	}
	v := c.levelTSC()
	c.vmcb.Save.RAX, c.area.GPR[x86.RDX] = uint64(uint32(v)), v>>32
	if withAux {
		c.area.GPR[x86.RCX] = uint64(uint32(c.tscAux))
	}
	c.area.CountFast(vcpu.KindInsn)
	c.stepOver(next)
	return 0, false
}

// timeEntryByClock replaces the TSC values that the stub has read by the host's clock. The guest's time counts from the
// loop's last reading of that clock.
func (c *vcpuMem) timeEntryByClock() { c.entered, c.left = c.now, reg.ReadTSC() }
