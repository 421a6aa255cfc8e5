package emulate

import (
	"fmt"

	"ringo/devices"
	"ringo/devices/lapic"
	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
)

// Config is the vCPU of an Emulator and the hardware that its instructions reach.
type Config struct {
	Registers *vcpu.Registers
	LAPIC     *lapic.LAPIC
	Space     *memory.Space
	MMIO, PIO *devices.Bus
	TSC       func() uint64 // the host's TSC as the VM sees it

	PhysAddrBits uint8
	Page1G       bool   // CPUID shows pages of 1 GiB
	CR4          uint64 // bits that the guest may set; see ValidCR4
}

// Emulator finishes the instructions of one vCPU. It belongs to the goroutine that runs the vCPU,
// and is used only while the vCPU is outside Run.
//
// After an error of a method that serves an exit the VM cannot go on. The guest has caused a
// GuestError; any other error is the host's.
type Emulator struct {
	machine machine // what x86/insn executes on; Transfer shares its buses

	paging vcpu.Paging // scratch, so that the fast path does not allocate
	regs   *vcpu.Registers
	tsc    func() uint64
	code   codeCache // instructions that access devices
}

// GuestError says that the guest did something that cannot be emulated.
type GuestError string

func (e GuestError) Error() string { return string(e) }

// New makes the Emulator of a vCPU.
func New(cfg Config) *Emulator {
	c := &Emulator{regs: cfg.Registers, tsc: cfg.TSC, machine: machine{
		area: cfg.Registers.VCPU.Area(), mmio: cfg.MMIO.Cursor(), pio: cfg.PIO.Cursor(), lapic: cfg.LAPIC,
		space: cfg.Space, regs: cfg.Registers, cr4: cfg.CR4,
	}}
	paging := &c.machine.insn.Paging
	paging.PhysBits, paging.NoPage1G = cfg.PhysAddrBits, !cfg.Page1G
	c.code.space, c.code.paging = cfg.Space, *paging
	c.machine.second = secondStage{nester: cfg.Registers.Nester, space: cfg.Space}
	c.code.second.nester = cfg.Registers.Nester
	return c
}

// Abandon releases the guest memory that a panic has left the Emulator holding.
func (c *Emulator) Abandon() { c.code.abandon() }

// Peek reads up to n bytes of the guest's memory at an offset in a segment of s, as the current
// privilege level may; from CS it fetches. It returns less, or nothing, where the access is not
// allowed or the memory is not there.
func (c *Emulator) Peek(s *x86.State, seg int, offset uint64, n int) []byte {
	return c.machine.peek(s, seg, offset, n)
}

// FetchError tells why the instruction at RIP of s cannot be read, or nil if it can.
func (c *Emulator) FetchError(s *x86.State) error {
	c.machine.useLevel(&vcpu.Exit{})
	_, err := c.machine.insn.Fetch(&c.machine, s, nil)
	return err
}

// Raise makes the guest take an exception instead of finishing the instruction of this exit.
func (c *Emulator) Raise(e *vcpu.Exit, ev vcpu.Event) error {
	e.Emulated = true
	if err := c.regs.VCPU.Inject(ev); err != nil {
		return fmt.Errorf("cannot inject %s: %w", x86.VectorName(ev.Vector), err)
	}
	return nil
}

// RaiseGP raises #GP(0).
func (c *Emulator) RaiseGP(e *vcpu.Exit) error {
	return c.Raise(e, vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorGP, HasError: true})
}

// RaiseUD raises #UD.
func (c *Emulator) RaiseUD(e *vcpu.Exit) error {
	return c.Raise(e, vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorUD})
}
