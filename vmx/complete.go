package vmx

import (
	"ringo/vcpu"
	"ringo/x86"
)

// enterState moves the registers that the Area holds outside of Run to the
// copies of the VMCS.
func (c *vcpuMem) enterState() {
	a := &c.area
	c.enterRegister(regRIP, partIP, a.RIP)
	c.enterRegister(regRFLAGS, partFlags, a.RFLAGS)
	c.enterRegister(regRSP, partSP, a.GPR[x86.RSP])
}

func (c *vcpuMem) enterRegister(i int, part uint32, v uint64) {
	if c.regs[i] != v || c.valid&part == 0 {
		c.regs[i] = v
		c.changed(part)
	}
}

// leaveState moves them back.
func (c *vcpuMem) leaveState() {
	a := &c.area
	a.RIP, a.RFLAGS, a.GPR[x86.RSP] = c.regs[regRIP], c.regs[regRFLAGS], c.regs[regRSP]
}

// complete finishes the exit that the last Run returned, as vcpu.Exit says.
// The state is in the Area; enterState follows, then stepTo if step.
func (c *vcpuMem) complete(e *vcpu.Exit) (step bool) {
	if e.Cancel {
		c.event, c.eventHasCR2 = 0, 0
	}
	if e.Kind == vcpu.KindXSETBV && !e.Emulated {
		c.setXCR0(e.Data)
	}
	return e.Complete(&c.area.GPR)
}
