package hv

import (
	"errors"
	"fmt"
	"runtime"

	"ringo/hv/cpuid"
	"ringo/hv/emulate"
	"ringo/machine"
	"ringo/vcpu"
	"ringo/x86"
)

// cpuid handles a leaf that the fast path leaves to Go. Run skips the instruction.
func (c *cpu) cpuid(*vcpu.Exit) bool {
	a := c.area
	leaf, sub := uint32(a.GPR[x86.RAX]), uint32(a.GPR[x86.RCX])
	r := cpuid.Lookup(a.CPUID[:min(a.NumCPUID, vcpu.CPUIDEntries)], leaf, sub)
	s := c.store(x86.GroupCR | x86.GroupFPU)
	r = c.board.policy.Live(r, s.CR4, s.XCR0)
	a.GPR[x86.RAX], a.GPR[x86.RBX] = uint64(r.EAX), uint64(r.EBX)
	a.GPR[x86.RCX], a.GPR[x86.RDX] = uint64(r.ECX), uint64(r.EDX)
	return true
}

// halt blocks the vCPU inside the backend: Run skips HLT and returns at the next event.
func (c *cpu) halt(*vcpu.Exit) bool {
	c.board.machine.Halted(int(c.id))
	c.area.Activity = uint32(x86.ActivityHalted)
	return true
}

// pause yields to other goroutines while the guest spins.
func (c *cpu) pause(*vcpu.Exit) bool {
	runtime.Gosched()
	return true
}

// xsetbv checks what XSETBV checks (SDM volume 2D, XSETBV); Run then sets
// XCR0.
func (c *cpu) xsetbv(e *vcpu.Exit) bool {
	s := c.store(x86.GroupCR | x86.GroupSeg)
	if s.CR4&x86.CR4OSXSAVE == 0 {
		return c.survives(c.emul.RaiseUD(e))
	}
	if s.CPL != 0 || uint32(c.area.GPR[x86.RCX]) != 0 || !x86.ValidXCR0(e.Data, c.board.policy.XCR0()) {
		return c.survives(c.emul.RaiseGP(e))
	}
	return true
}

// exception reinjects an intercepted exception into the guest. A machine check arrives here only if
// the guest has consumed bad data or cannot continue.
func (c *cpu) exception(e *vcpu.Exit) bool {
	switch {
	case e.Vector == x86.VectorMC:
		return c.crash(CauseHost, "a machine check has hit the guest: memory or processor have failed, the node's log says which")
	case e.Vector == x86.VectorUD && c.board.policy.Foreign():
		return c.survives(c.emul.InvalidOpcode(e, c.board.policy, c.answer))
	}
	return c.survives(c.emul.Raise(e, vcpu.Event{
		Type: vcpu.EventException, Vector: e.Vector, HasError: e.HasError, ErrorCode: e.ErrorCode, CR2: uint64(e.Fault),
	}))
}

// shutdown handles a triple fault, which resets a Q35 as it does a PC. Other machines crash, unless
// the guest caused it in order to reboot.
func (c *cpu) shutdown(*vcpu.Exit) bool {
	wanted := c.resetsByFault()
	if wanted || c.board.vm.version.Has(machine.Q35) {
		if !wanted {
			c.board.logf("triple fault on vCPU %d at %#x", c.id, c.area.RIP)
		}
		c.board.restart()
		return c.board.gate.pass()
	}
	return c.crash(CauseShutdown, "")
}

// resetsByFault reports whether the triple fault is deliberate: Linux with reboot=triple, FreeBSD
// and others load an empty IDT and execute INT3. An accidental one has an IDT, or another
// instruction.
func (c *cpu) resetsByFault() bool {
	const int3 = 0xCC
	s := c.store(emulate.GroupsUsed)
	code := c.emul.Peek(s, x86.CS, s.RIP, 1)
	return s.IDTR.Limit == 0 && len(code) == 1 && code[0] == int3
}

// cannotRun ends a VM that the backend cannot run.
func (c *cpu) cannotRun(err error) {
	cause := CauseHost
	if errors.Is(err, vcpu.ErrInvalidState) {
		cause = CauseGuest
	}
	c.crash(cause, err.Error())
}

// invalid handles a guest state that the processor refuses to enter.
func (c *cpu) invalid(e *vcpu.Exit) bool {
	return c.crash(CauseGuest, fmt.Sprintf("the processor refused the guest's state: %s", c.nameOf(e)))
}

// unknown handles an exit with an unknown reason.
func (c *cpu) unknown(e *vcpu.Exit) bool {
	return c.crash(CauseGuest, fmt.Sprintf("exit %s is not known to this hypervisor", c.nameOf(e)))
}

// unreadable handles an exit whose instruction the processor has executed but the host cannot fetch.
// It repeats the fetch to get the cause. An inner guest gets #UD, so that it cannot end its hypervisor.
func (c *cpu) unreadable(e *vcpu.Exit) bool {
	if c.emul.InL2() {
		return c.survives(c.emul.RaiseUD(e))
	}
	s := c.store(emulate.GroupsUsed)
	why := "it changes all the time"
	if err := c.emul.FetchError(s); err != nil {
		why = err.Error()
	}
	return c.crash(CauseGuest, fmt.Sprintf("cannot read the instruction at %#x, which caused %s: %s", s.RIP, c.nameOf(e), why))
}

// nameOf returns the name of an exit in the vendor's manual, with its raw fields.
func (c *cpu) nameOf(e *vcpu.Exit) string {
	return fmt.Sprintf("%s (code %#x, info %#x %#x %#x)", vcpu.NameOf(c.v, e), e.Raw[0], e.Raw[1], e.Raw[2], e.Raw[3])
}
