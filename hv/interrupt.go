package hv

import (
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// intrWindow handles the exit at which the guest can accept an interrupt of the PIC. The PIC is
// queried only now, since the query acknowledges the interrupt.
func (c *cpu) intrWindow(*vcpu.Exit) bool {
	if !apic.ExtINT(c.area) {
		return true
	}
	vector := c.board.machine.Acknowledge()
	if err := c.v.Inject(vcpu.Event{Type: vcpu.EventInterrupt, Vector: vector}); err != nil {
		return c.crash(CauseHost, "cannot inject an interrupt of the PIC: "+err.Error())
	}
	return true
}

// endOfInterrupt tells the I/O APIC about a level-triggered interrupt's end.
func (c *cpu) endOfInterrupt(e *vcpu.Exit) bool {
	c.board.endOfInterrupt(uint8(e.Data))
	return true
}

// initialize handles INIT (SDM volume 3A, section 10.4.2 "MP Initialization Protocol Requirements
// and Restrictions"). On the bootstrap processor it would start the firmware, which here means a
// reset of the machine.
func (c *cpu) initialize(e *vcpu.Exit) bool {
	if c.id == 0 {
		c.board.restart()
		return c.board.gate.pass()
	}
	const groups = x86.GroupAll &^ x86.GroupTSC // the TSC goes on
	c.resetNesting(true)
	s := c.store(groups)
	s.Init()
	s.Activity = x86.ActivityWaitSIPI
	c.load(groups)
	c.dropNMI()
	apic.Init(c.area)
	e.Emulated, e.Cancel = true, true
	return true
}

// startUp handles a start-up IPI. Only a vCPU in the wait-for-SIPI state accepts it.
func (c *cpu) startUp(e *vcpu.Exit) bool {
	e.Emulated = true
	if x86.Activity(c.area.Activity) != x86.ActivityWaitSIPI {
		return true
	}
	const groups = x86.GroupIP | x86.GroupSeg | x86.GroupInterrupt
	c.store(groups).StartUp(uint8(e.Data))
	c.load(groups)
	c.dropNMI()
	return true
}

// dropNMI discards an NMI from before the start-up IPI, since the start-up code has no handler yet.
func (c *cpu) dropNMI() { c.area.Request.And(^uint32(vcpu.RequestNMIs)) }
