package vmx

// This file is part of the loop in the nucleus: a way around a fault of Bochs.
//
// A VM exit notes in the guest's interruptibility state whether NMIs are blocked,
// and the next entry makes them so again. Bochs 2.7 blocks them at an entry that
// asks for it, but does not unblock them at one that does not. If a vCPU is
// stopped in its NMI handler and another one runs on the same CPU, that one has
// NMIs blocked too, and its exits say so: it would wait for an IRET that never
// comes.

import "ringo/x86/vmcs"

// noteBlocking looks at the interruptibility state that an exit has left, and
// takes a blocking back for which this guest had no reason.
func (c *vcpuMem) noteBlocking() {
	switch {
	case c.regs[regInterruptibility]&vmcs.BlockingNMI == 0:
		c.inNMI = 0
	case c.inNMI == 0:
		c.regs[regInterruptibility] &^= vmcs.BlockingNMI
		c.changed(partInterrupt)
	}
}

// missesNMIWindow reports whether the processor may hold back the NMI-window exit that L1 asks for, by a
// blocking that L1 has left. The loop then looks for the window itself.
func (n *nestedMem) missesNMIWindow() bool {
	return n.features&featureClosed != 0 && n.v12.Primary&vmcs.PrimaryNMIWindowExiting != 0
}
