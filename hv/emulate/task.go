package emulate

import (
	"fmt"

	"ringo/vcpu"
	"ringo/x86"
	"ringo/x86/insn"
)

// switchTask carries out a hardware task switch. 32-bit systems have them for double faults and
// NMIs.
func (c *Emulator) switchTask(e *vcpu.Exit) error {
	s := c.regs.Store(GroupsUsed)
	t := insn.TaskSwitch{Selector: uint16(e.Data), Jump: e.Task == vcpu.TaskJump, Return: e.Task == vcpu.TaskReturn}
	ev, pending := c.regs.VCPU.Pending()
	if pending && ev.Type != vcpu.EventSoftInt && ev.Type != vcpu.EventSoftException {
		t.Event, t.HasError, t.ErrorCode = true, ev.HasError, ev.ErrorCode
	}
	e.Emulated = true
	c.machine.useLevel(e)
	r, err := c.machine.insn.SwitchTask(&c.machine, s, t)
	if c.reflectFault(e) {
		return nil
	}
	if err != nil && c.InL2() {
		return c.RaiseGP(e)
	}
	if err != nil {
		return GuestError(fmt.Sprintf("cannot switch to task %#x at %#x: %v", t.Selector, s.RIP, err))
	}
	if r.Segments {
		if t.Return || t.Event && ev.Type == vcpu.EventNMI {
			s.Interrupt.NMIBlocked = !t.Return
		}
		c.regs.Load(GroupsUsed) // which forgets the event: it is delivered
		c.machine.area.Request.Or(vcpu.RequestFlush)
	}
	switch {
	case r.Status == insn.StatusFault:
		return c.raiseFault(e, &r.Fault)
	case r.SingleStep:
		return c.raiseDebugTrap(e, x86.DR6BT)
	}
	return nil
}
