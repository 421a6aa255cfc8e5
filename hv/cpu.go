package hv

import (
	"encoding/binary"
	"fmt"
	"sync/atomic"

	"ringo/devices"
	"ringo/devices/lapic"
	"ringo/hv/emulate"
	"ringo/hv/msr"
	"ringo/memory"
	"ringo/vcpu"
	"ringo/x86"
)

// cpu is one virtual processor of a board: the backend's VCPU and its state in Go. It belongs to the
// goroutine that runs it, or to the owner of the VM while no such goroutine exists.
type cpu struct {
	// The fields that port I/O touches come first.
	v    vcpu.VCPU
	area *vcpu.Area
	pio  devices.Cursor
	word [8]byte // data of a bus access
	exit vcpu.Exit

	board *board
	id    uint32
	space *memory.Space
	lapic *lapic.LAPIC
	msrs  *msr.File
	// notify makes the vCPU process the interrupts delivered to its APIC.
	notify func()
	emul   *emulate.Emulator // finishes instructions in Go

	owed  *atomic.Uint64 // ticks that other threads have spent on it, not yet charged
	share *vcpu.Share    // the share last passed to the backend

	regs vcpu.Registers
}

// newCPU makes vCPU number id of a board.
func newCPU(b *board, id uint32) (*cpu, error) {
	v, err := b.backVM.NewVCPU(id)
	if err != nil {
		return nil, fmt.Errorf("vCPU %d: %w", id, err)
	}
	c := &cpu{
		v: v, area: v.Area(), pio: b.pio.Cursor(), board: b, id: id, space: b.space,
		msrs: msr.NewFile(b.policy.PhysAddrBits()), owed: new(atomic.Uint64),
	}
	c.lapic = lapic.New(b.backVM.Area(), c.area, lapic.Host{TSC: b.tsc, Wake: b.waker, EOI: b.endOfInterrupt})
	c.regs.VCPU, c.regs.ID = v, id
	if b.policy.Nested() != nil {
		c.regs.Nester = v.(vcpu.Nester)
	}
	c.emul = newEmulator(c)
	c.notify = v.Notify
	return c, nil
}

// newEmulator connects an instruction emulator to the vCPU and its board.
func newEmulator(c *cpu) *emulate.Emulator {
	b := c.board
	return emulate.New(emulate.Config{
		Registers: &c.regs, LAPIC: c.lapic, Space: b.space, MMIO: b.mmio, PIO: b.pio, TSC: b.tsc,
		PhysAddrBits: b.policy.PhysAddrBits(), Page1G: b.policy.Has("pdpe1gb"), CR4: b.cr4,
	})
}

// reset puts the vCPU into its state after RESET. vCPU 0 then takes the state that the loader
// prepares; the others wait for a start-up IPI.
func (c *cpu) reset() error {
	c.exit = vcpu.Exit{}
	c.resetNesting(false)
	c.msrs.Reset()
	c.area.TSCAdjust, c.area.PVEOI = 0, 0
	c.regs.State.Reset()
	if c.id != 0 {
		c.regs.State.Activity = x86.ActivityWaitSIPI
	}
	return c.v.Load(x86.GroupAll, &c.regs.State)
}

// fillCPUID copies the policy's leaves into the fast path's table.
func (c *cpu) fillCPUID() error {
	t, err := c.board.policy.GuestTable(c.id)
	if err != nil {
		return err
	}
	c.area.NumCPUID = uint32(copy(c.area.CPUID[:], t))
	return nil
}

// port handles a plain IN or OUT. It is the shortest path of an exit through Go, so it does not
// allocate and repeats no lookup.
func (c *cpu) port(e *vcpu.Exit) {
	p := c.word[:e.Size&7]
	if e.Write {
		binary.LittleEndian.PutUint64(c.word[:], e.Data)
		c.pio.Write(uint64(e.Port), p)
		return
	}
	c.word = [8]byte{}
	c.pio.Read(uint64(e.Port), p)
	e.Data = binary.LittleEndian.Uint64(c.word[:])
}

// load and store move register groups through the scratch state.
func (c *cpu) load(g x86.Groups)             { c.regs.Load(g) }
func (c *cpu) store(g x86.Groups) *x86.State { return c.regs.Store(g) }
