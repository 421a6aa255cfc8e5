package svm

// This file is part of the loop in the nucleus: bus locks of the guest (APM volume 2,
// section 15.14.5 "Bus Lock Threshold").

import (
	"ringo/nucleus"
	"ringo/vcpu"
)

// exitBusLock serves an exit for an access that would lock the memory bus of the whole
// machine, because it is locked and goes across two cache lines or to memory that is not
// cached. The access has not been made. The guest may make this one, after a moment's
// rest, and not another: so it cannot make many of them.
func (c *vcpuMem) exitBusLock() (nucleus.Verdict, bool) {
	c.area.CountFast(vcpu.KindInsn)
	c.vmcb.Control.BusLockThreshold = 1
	c.guest.Slow(c.now)
	return nucleus.VerdictPreempt, true
}
