package pci

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"ringo/devices"
)

// ErrFunction says that a function cannot be made as it is described.
var ErrFunction = errors.New("PCI function")

// Slots is how many devices bus 0 has; the first is the host bridge.
const Slots = 32

// perSlot is how many functions a device can have.
const perSlot = 8

// Config is what a root complex is wired to.
type Config struct {
	// MMIO and PIO are the buses on which BARs answer. PIO may be nil if Ports is empty.
	MMIO, PIO *devices.Bus
	// MSI delivers a message-signalled interrupt. It must not call back.
	MSI func(addr uint64, data uint32)
	// INTx are the four interrupt lines, level-triggered; see Root.Line.
	INTx [4]devices.Line
	// IRQ is what firmware writes into the Interrupt Line registers, for a
	// guest that reads no ACPI table.
	IRQ [4]uint8
	// Low and High are where BARs may be: below 4 GiB, and above all RAM. They
	// hold nothing else. High may be empty.
	Low, High Window
	// Ports is where I/O BARs may be.
	Ports Window
	// Q35 makes the host bridge an Intel Q35, which puts ECAM on the MMIO bus itself.
	Q35 *Q35
	// Unconfigured leaves the assignment of BARs and interrupts to the guest's firmware.
	Unconfigured bool
}

// Root is the root complex with its buses.
type Root struct {
	devices.Passive
	cfg       Config
	pins      pins
	mu        sync.Mutex
	functions []*Function // by slot and function: those of bus 0, and then those behind each bridge
	present   []*Function // the same without gaps
	ecam      window      // where a Q35 has it now
	index     uint32      // CONFIG_ADDRESS
}

// bridgeID identifies a generic host bridge, for which no guest driver has quirks.
var bridgeID = ID{Vendor: 0x1B36, Device: 0x0008, SubVendor: 0x1AF4, Subsystem: 0x1100, Class: 0x06_00_00}

// New makes a root complex with a host bridge. A function that is added after Start
// waits for the guest to assign its BARs.
func New(c Config) *Root {
	r := &Root{cfg: c, functions: make([]*Function, perBus)}
	for i, l := range c.INTx {
		if l == nil {
			l = devices.NoLine
		}
		r.pins.lines[i] = devices.NewOutput(l)
	}
	bridge := &Function{Name: "host-bridge", ID: bridgeID, Conventional: true}
	if c.Q35 != nil {
		bridge.ID, bridge.Registers = q35ID, q35Registers
	}
	if err := r.Add(0, bridge); err != nil {
		panic(err) // it is always the same
	}
	return r
}

// Name is "pci".
func (r *Root) Name() string { return "pci" }

// Add makes f function 0 of a slot, 1 to 31.
func (r *Root) Add(slot int, f *Function) error { return r.AddFunction(slot, 0, f) }

// AddFunction makes f function n, 0 to 7, of a slot. Function 0 comes first.
func (r *Root) AddFunction(slot, n int, f *Function) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.add(0, slot, n, f)
}

// add puts a function on a bus that exists. mu is held.
func (r *Root) add(bus, slot, n int, f *Function) error {
	devfn := bus*perBus + slot*perSlot + n
	switch {
	case slot < 0 || slot >= Slots:
		return fmt.Errorf("%w: %s: slot %d asked: the bus has slots 1 to %d", ErrFunction, f.Name, slot, Slots-1)
	case n < 0 || n >= perSlot || n > 0 && r.functions[devfn-n] == nil:
		return fmt.Errorf("%w: %s: function %d asked: a slot has functions 0 to %d, and needs 0 first", ErrFunction, f.Name, n, perSlot-1)
	case r.functions[devfn] != nil:
		return fmt.Errorf("%w: %s: slot %d holds %s", ErrFunction, f.Name, slot, r.functions[devfn].Name)
	case f.Pin < 0 || f.Pin > 4:
		return fmt.Errorf("%w: %s: interrupt pin %d: give 1 to 4, or 0 for none", ErrFunction, f.Name, f.Pin)
	}
	f.root, f.devfn = r, devfn
	f.msix.send = r.cfg.MSI
	f.intx.pins = &r.pins
	switch {
	case f.Pin == 0:
	case bus == 0:
		f.intx.line = r.Line(slot, f.Pin)
	default:
		f.intx.line = r.Line(0, 1+Swizzle(slot, f.Pin))
	}
	if err := f.build(); err != nil {
		return fmt.Errorf("%s: %w", f.Name, err)
	}
	if n > 0 {
		r.functions[devfn-n].config[regHeaderType] |= headerMultiFunction
	}
	r.functions[devfn] = f
	r.present = append(r.present, f)
	slices.SortFunc(r.present, func(a, b *Function) int { return a.devfn - b.devfn })
	return nil
}

// Remove takes all functions out of a slot, 1 to 31. Their devices do nothing any more.
func (r *Root) Remove(slot int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	gone := func(f *Function) bool { return f.devfn/perSlot == slot }
	for _, f := range r.present {
		if gone(f) {
			f.clear()
			f.SetINTx(false)
			r.functions[f.devfn] = nil
		}
	}
	r.follow()
	r.present = slices.DeleteFunc(r.present, gone)
}

// Hide turns function 0 of a slot off and makes the slot read as empty, or undoes that. The function
// stays in the saved state, and is visible where that is restored.
func (r *Root) Hide(slot int, hidden bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f := r.functions[slot*perSlot]; f != nil && f.hidden != hidden {
		f.hidden = hidden
		f.clear()
		r.follow()
	}
}

// Start puts the BARs where firmware would, unless they stay Unconfigured.
func (r *Root) Start() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.powerOn()
}

// Reset restarts the bus of a machine that was on; see Start. The machine resets the functions' devices itself.
func (r *Root) Reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = r.powerOn() // the same BARs have found room at Start
}

// powerOn brings every function into its state after a reset.
func (r *Root) powerOn() error {
	r.index = 0
	for _, f := range r.present {
		f.clear()
	}
	if !r.cfg.Unconfigured {
		if err := r.configure(); err != nil {
			return err
		}
	}
	r.follow()
	return nil
}

// configure does firmware's part.
func (r *Root) configure() error {
	for _, f := range r.present {
		f.put16(regCommand, (commandMemory|commandIO)&uint16(f.writable[regCommand]))
		if f.Pin != 0 {
			f.config[regInterruptLine] = r.cfg.IRQ[f.intx.line]
		}
	}
	if r.cfg.Q35 != nil {
		r.functions[0].put32(regPCIEXBAR, uint32(r.cfg.Q35.ECAM)|pciexbarEnable)
	}
	return r.assign()
}

// clear sets what a guest can write to its value after reset.
func (f *Function) clear() {
	for i, mask := range f.writable {
		f.config[i] = f.config[i]&^mask | f.initial[i]&mask
	}
	f.msix.reset()
}

// follow makes everything do what the registers say. mu is held.
func (r *Root) follow() {
	r.remap()
	for _, f := range r.present {
		f.follow()
	}
}

func (f *Function) follow() {
	command, control := f.get16(regCommand), uint16(0)
	master := command&commandMaster != 0
	f.master.Store(master)
	if f.Vectors > 0 {
		control = f.get16(f.msix.control)
		f.msix.set(control, master)
	}
	if f.MSI {
		f.followMSI(master)
	}
	f.intx.disable(command&commandINTxDisable != 0 || control&msixEnable != 0 || f.MSIEnabled())
}

// resetFunction is a function-level reset: BARs and command go back to zero,
// and the device to its state at power-on.
func (r *Root) resetFunction(f *Function) {
	r.mu.Lock()
	f.clear()
	r.follow()
	r.mu.Unlock()
	if f.OnReset != nil {
		f.OnReset()
	}
}
