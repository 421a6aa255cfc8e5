package hv

import (
	"errors"
	"fmt"
	"runtime"
	"runtime/debug"

	"ringo/hv/emulate"
	"ringo/vcpu"
)

// main is the goroutine of a vCPU. It is locked to its thread, which the nucleus schedules as the
// guest. It also recovers from panics, so that a failure below it stops only this VM.
func (c *cpu) main() {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer c.board.gate.leave()
	defer c.space.Unpark(c)
	defer func() {
		if p := recover(); p != nil {
			c.emul.Abandon()
			c.board.panicked(fmt.Sprintf("vCPU %d", c.id), p, debug.Stack(), c)
		}
	}()
	if c.awaitCommit() {
		c.area.ReportHalts = c.board.machine.WantsHalts()
		c.loop()
	}
}

// loop runs the guest until the VM ends. Only the exits that need Go arrive here; the nucleus
// handles the rest.
func (c *cpu) loop() {
	v, e := c.v, &c.exit
	for {
		if err := v.Run(e); err != nil {
			c.cannotRun(err)
			return
		}
		if e.Kind == vcpu.KindPIO && !e.String {
			c.port(e)
			continue
		}
		if e.Kind >= vcpu.NumKinds || !handlers[e.Kind](c, e) {
			return
		}
	}
}

// handlers are the exit handlers by kind. Each completes the exit, injects an exception into the
// guest, or ends the VM; it reports whether the vCPU continues.
var handlers [vcpu.NumKinds]func(*cpu, *vcpu.Exit) bool

// The table is filled here because the handlers reach it again through a
// vCPU's reset.
func init() {
	handlers = [vcpu.NumKinds]func(*cpu, *vcpu.Exit) bool{
		vcpu.KindNone:       (*cpu).proceed,
		vcpu.KindPIO:        emulated((*emulate.Emulator).StringPort),
		vcpu.KindMMIO:       (*cpu).deviceMemory,
		vcpu.KindStage2:     (*cpu).stage2,
		vcpu.KindCPUID:      (*cpu).cpuid,
		vcpu.KindRDMSR:      (*cpu).readMSR,
		vcpu.KindWRMSR:      (*cpu).writeMSR,
		vcpu.KindCR:         emulated((*emulate.Emulator).ControlRegister),
		vcpu.KindHLT:        (*cpu).halt,
		vcpu.KindPAUSE:      (*cpu).pause,
		vcpu.KindXSETBV:     (*cpu).xsetbv,
		vcpu.KindHypercall:  (*cpu).hypercall,
		vcpu.KindIntrWindow: (*cpu).intrWindow,
		vcpu.KindNMIWindow:  (*cpu).proceed,
		vcpu.KindEOI:        (*cpu).endOfInterrupt,
		vcpu.KindException:  (*cpu).exception,
		vcpu.KindExtInt:     (*cpu).proceed,
		vcpu.KindShutdown:   (*cpu).shutdown,
		vcpu.KindINIT:       (*cpu).initialize,
		vcpu.KindSIPI:       (*cpu).startUp,
		vcpu.KindKick:       (*cpu).kicked,
		vcpu.KindDeadline:   (*cpu).deadline,
		vcpu.KindInsn:       emulated((*emulate.Emulator).Instruction),
		vcpu.KindInvalid:    (*cpu).invalid,
		vcpu.KindUnknown:    (*cpu).unknown,
		vcpu.KindUnreadable: (*cpu).unreadable,
	}
}

// emulated returns the handler of an exit that only needs the emulator.
func emulated(serve func(*emulate.Emulator, *vcpu.Exit) error) func(*cpu, *vcpu.Exit) bool {
	return func(c *cpu, e *vcpu.Exit) bool { return c.survives(serve(c.emul, e)) }
}

// survives ends the VM if the emulator has failed, and reports whether the vCPU continues.
func (c *cpu) survives(err error) bool {
	if err == nil {
		return true
	}
	cause := CauseHost
	if errors.As(err, new(emulate.GuestError)) {
		cause = CauseGuest
	}
	return c.crash(cause, err.Error())
}

// proceed handles the exits that need no action.
func (c *cpu) proceed(*vcpu.Exit) bool { return true }

// kicked checks the gate after a kick.
func (c *cpu) kicked(*vcpu.Exit) bool {
	c.pay()
	c.followShare()
	return c.awaitCommit()
}

// deadline blocks until the owner has paused or stopped the VM.
func (c *cpu) deadline(*vcpu.Exit) bool {
	c.board.expire()
	return c.board.gate.pass()
}
