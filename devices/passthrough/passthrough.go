package passthrough

import (
	"context"
	"fmt"

	"ringo/api/errcode"
	"ringo/devices"
	"ringo/devices/pci"
	"ringo/internal/passthrough"
	"ringo/memory"
	"ringo/snapshot"
)

// ErrUnsupported is part of the error for what a VM with a PCI device of the host cannot do.
var ErrUnsupported = errcode.Conflict.New("a VM with an assigned PCI device cannot do that", "")

// Config is what the devices need of their VM.
type Config struct {
	Assignment passthrough.Assignment // stays the caller's, who closes it after the Devices
	Memory     *memory.Space
	Stage2     memory.Stage2
	Log        func(format string, args ...any)
}

// Devices are all assigned functions of a VM, which may have to be reset together.
type Devices struct {
	devices.Passive
	cfg       Config
	functions []*function
}

// New makes the guest's functions.
func New(c Config) (*Devices, error) {
	if c.Memory.Dynamic() {
		return nil, fmt.Errorf("dynamic memory: %w", ErrUnsupported)
	}
	d := &Devices{cfg: c}
	for _, host := range c.Assignment.Functions() {
		f := newFunction(host, c)
		d.functions = append(d.functions, f)
		if err := f.watch(); err != nil { // its layout may be wrong
			for _, f := range d.functions {
				f.unwatch()
			}
			return nil, fmt.Errorf("PCI device %s: %w", f.info.Address, err)
		}
	}
	return d, nil
}

// Plug puts the functions on a bus. Functions of one device keep their numbers if function 0 is among them, because
// some drivers tell a card's ports apart by number. nextSlot returns a free slot.
func (d *Devices) Plug(root *pci.Root, nextSlot func() int) error {
	slots := map[uint32]int{}
	for _, first := range []bool{true, false} {
		for _, f := range d.functions {
			if first != (f.info.Number == 0) {
				continue
			}
			slot, number := slots[f.info.Slot], f.info.Number
			if slot == 0 {
				slot, number = nextSlot(), 0
			}
			if first {
				slots[f.info.Slot] = slot
			}
			if f.sriov != nil {
				f.sriov.function = uint8(slot<<3 | number)
			}
			if err := root.AddFunction(slot, number, &f.guest); err != nil {
				return err
			}
		}
	}
	return nil
}

// Name is "passthrough".
func (d *Devices) Name() string { return "passthrough" }

// Start pins the guest's RAM, and lets the functions reach it.
func (d *Devices) Start() error {
	pinned, release, err := d.cfg.Memory.PinRAM()
	if err != nil {
		return err
	}
	ram := make([]passthrough.Extent, len(pinned))
	for i, x := range pinned {
		ram[i] = passthrough.Extent{Guest: uint64(x.GPA), Host: uint64(x.HPA), Size: x.Size}
	}
	return d.cfg.Assignment.Attach(ram, release)
}

// Pause holds interrupts back. Unlike other devices, the functions go on with the DMA that they were
// asked for.
func (d *Devices) Pause(context.Context) error {
	for _, f := range d.functions {
		f.signals.hold()
	}
	return nil
}

// Resume delivers the interrupts that were held.
func (d *Devices) Resume() error {
	for _, f := range d.functions {
		f.signals.resume()
	}
	return nil
}

// Reset resets all functions. After a failure they have stopped their DMA all the same, and the guest
// reaches none until a reset succeeds.
func (d *Devices) Reset() {
	for _, f := range d.functions {
		defer f.suspend()()
	}
	err := d.cfg.Assignment.Reset()
	if err != nil {
		d.cfg.Log("%v", err)
	}
	for _, f := range d.functions {
		f.lost = err != nil
	}
}

// Close takes the BARs away from the guest, before the Assignment's reset.
func (d *Devices) Close() error {
	for _, f := range d.functions {
		f.unwatch()
		f.signals.hold()
		f.block()
	}
	return nil
}

// Schema implements snapshot.Snapshotter.
func (d *Devices) Schema() snapshot.Schema { return snapshot.Schema{Name: "passthrough", Version: 1} }

// Save fails: the state is in the hardware.
func (d *Devices) Save(*snapshot.Encoder) error { return ErrUnsupported }

// Restore fails too.
func (d *Devices) Restore(snapshot.Schema, *snapshot.Decoder) error { return ErrUnsupported }
