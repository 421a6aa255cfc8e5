package vmx

// This file is part of the loop in the nucleus: bus locks of the guest (SDM volume 3C,
// section 26.2 "Other Causes of VM Exits", and 28.2 "Recording VM-Exit Information").
//
// A locked access across two cache lines, or to memory that is not cached, stops the
// memory bus for the whole machine. With the control "VMM bus-lock detection", which
// the option with= turns on, each ends in an exit; the access has been made. The guest
// rests for a moment then, so that it cannot make many of them.

import (
	"ringo/nucleus"
	"ringo/x86/vmcs"
)

// exitBusLock in the exit reason says that the guest has locked the bus, whatever else
// the exit is about.
const exitBusLock = 1 << 26

// lockedBus slows the guest down and leaves the exit as if the bus had not been locked.
func (c *vcpuMem) lockedBus(p *perCPU) {
	c.exitReason &^= exitBusLock
	c.guest.Slow(c.now)
	nucleus.EndTurn(p.words())
	if r := c.basic(); r == vmcs.ExitReasonIO || r == vmcs.ExitReasonEPTViolation {
		// exited takes more out for these two, but did not know them.
		c.launched = 1
		c.readExit(saysQualification)
		c.fetch(partSP)
		c.unloadRegisters(p)
	}
}
