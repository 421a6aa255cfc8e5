package emulate

import (
	"errors"
	"fmt"

	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
	"ringo/x86/insn"
)

// GroupsUsed are the register groups that an instruction may use, and that Peek and FetchError
// read; any instruction may change groupsChanged.
const (
	GroupsUsed = x86.GroupGPR | x86.GroupIP | x86.GroupCR | x86.GroupDR | x86.GroupSeg | x86.GroupTable |
		x86.GroupInterrupt
	groupsChanged = x86.GroupGPR | x86.GroupIP
)

// Device emulates an access to guest-physical memory that is not RAM.
func (c *Emulator) Device(e *vcpu.Exit) error {
	if ev, ok := c.regs.VCPU.Pending(); ok {
		if c.InL2() {
			return c.RaiseGP(e) // ends in L2's triple fault, which need not end the VM
		}
		return GuestError(fmt.Sprintf(
			"delivery of event %d touches %#x, where no RAM is", ev.Vector, uint64(e.GPA)))
	}
	// The processor has translated the address of the access.
	c.machine.insn.Known = insn.Known{Valid: !e.Walk && !e.Fetch, Write: e.Write, GPA: uint64(e.GPA)}
	return c.emulate(e, 0)
}

// StringPort emulates INS and OUTS.
func (c *Emulator) StringPort(e *vcpu.Exit) error { return c.emulate(e, 0) }

// ControlRegister emulates a move to or from a control register. CR8, the task
// priority, is the one that guests use often.
func (c *Emulator) ControlRegister(e *vcpu.Exit) error {
	if e.CR != 8 {
		return c.emulate(e, x86.GroupCR)
	}
	r := &c.machine.area.GPR[e.Reg%x86.NumGPR]
	switch {
	case !e.Write:
		*r = uint64(*c.machine.area.APIC.Reg(vcpu.APICTPR) >> x86.CR8TPRShift)
	case *r > x86.CR8Valid:
		return c.RaiseGP(e)
	default:
		apic.SetTPR(c.machine.area, uint8(*r<<x86.CR8TPRShift))
	}
	return nil
}

// Instruction emulates or refuses an intercepted instruction of another kind.
func (c *Emulator) Instruction(e *vcpu.Exit) error {
	if e.Task != vcpu.NoTask {
		return c.switchTask(e)
	}
	return c.emulate(e, GroupsUsed)
}

// emulate finishes the instruction at RIP; changed names the register groups
// that it may change besides the general ones.
func (c *Emulator) emulate(e *vcpu.Exit, changed x86.Groups) error {
	s := c.regs.Store(GroupsUsed)
	shadow := s.Interrupt
	c.machine.useLevel(e)
	r, err := c.machine.step(s, e.Insn[:e.InsnLen&15])
	if in := c.machine.insn.Inst(); (err != nil || r.Status == insn.StatusFault) && in != nil && in.Repeats() {
		c.regs.Load(groupsChanged) // the iterations before the fault have happened
	}
	switch {
	case c.reflectFault(e):
		return nil
	case err != nil:
		return c.cannotEmulate(e, err)
	case r.Status == insn.StatusFault:
		return c.raiseFault(e, &r.Fault)
	case r.Status == insn.StatusOwner:
		return c.privileged(e, &r)
	}
	if s.Interrupt != shadow {
		changed |= x86.GroupInterrupt
	}
	if r.Segments {
		changed |= x86.GroupSeg
	}
	if c.machine.fpuChanged {
		changed |= x86.GroupFPU
	}
	c.regs.Load(groupsChanged | changed)
	e.Emulated = true
	if r.SingleStep {
		return c.raiseDebugTrap(e, x86.DR6BS)
	}
	return nil
}

// cannotEmulate handles an instruction that cannot be emulated. A user program or an inner guest gets #UD. An
// instruction of the VM's kernel stops the VM.
func (c *Emulator) cannotEmulate(e *vcpu.Exit, err error) error {
	if c.InL2() || errors.Is(err, insn.ErrUnsupported) && (e.Kind == vcpu.KindInsn || c.regs.State.CPL == 3) {
		return c.RaiseUD(e)
	}
	return GuestError(fmt.Sprintf("cannot emulate the instruction at %#x that accesses %#x: %v",
		c.regs.State.RIP, uint64(e.GPA), err))
}

// raiseFault injects the fault that the emulator has found. The emulator raises #DB only for DR7.GD, which is a fault
// that has changed the debug registers.
func (c *Emulator) raiseFault(e *vcpu.Exit, f *insn.Fault) error {
	if f.Vector == x86.VectorDB {
		c.regs.Load(x86.GroupDR)
		c.machine.area.RFLAGS |= x86.FlagRF
	}
	return c.Raise(e, vcpu.Event{
		Type: vcpu.EventException, Vector: f.Vector, HasError: f.HasError, ErrorCode: f.ErrorCode, CR2: f.CR2,
	})
}

// raiseDebugTrap raises #DB after an instruction. cause has its bit in DR6.
func (c *Emulator) raiseDebugTrap(e *vcpu.Exit, cause uint64) error {
	if c.InL2() && c.machine.second.nester.ReflectDebug(cause) {
		e.Emulated = true
		return nil
	}
	c.regs.State.DR6 |= cause
	c.regs.State.DR7 &^= x86.DR7GD // as the delivery of #DB does
	c.regs.State.DebugCtl &^= x86.DebugCtlLBR | x86.DebugCtlBTF
	c.regs.Load(x86.GroupDR)
	return c.Raise(e, vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorDB})
}

// privileged finishes an instruction that the emulator leaves to its owner.
func (c *Emulator) privileged(e *vcpu.Exit, r *insn.Result) error {
	s := &c.regs.State
	switch c.machine.insn.Inst().Op {
	case insn.INVD, insn.WBINVD, insn.WBNOINVD: // guest RAM is coherent
	case insn.INVLPG:
		c.machine.area.Request.Or(vcpu.RequestFlush)
	case insn.RDTSC:
		t := c.machine.area.GuestTSC(c.tsc())
		s.GPR[x86.RAX], s.GPR[x86.RDX] = t&0xFFFF_FFFF, t>>32
	case insn.RDPMC: // there are no counters
		return c.RaiseGP(e)
	case insn.HLT:
		s.Activity = x86.ActivityHalted
	default: // what CPUID does not show
		return c.RaiseUD(e)
	}
	c.machine.insn.Skip(s)
	c.regs.Load(groupsChanged | x86.GroupInterrupt)
	e.Emulated = true
	if r.SingleStep {
		return c.raiseDebugTrap(e, x86.DR6BS)
	}
	return nil
}
