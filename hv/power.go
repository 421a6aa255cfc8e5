package hv

import (
	"context"
	"fmt"
	"runtime/debug"

	"ringo/boot"
	"ringo/machine"
	"ringo/vcpu/apic"
	"ringo/x86"
)

// powerOn starts the devices of a new board and loads the kernel. The VM's clock stays stopped, as
// it does after reset.
func (b *board) powerOn() error {
	if err := b.all.start(); err != nil {
		return err
	}
	if err := b.boot(); err != nil {
		return err
	}
	b.attachNVRAM()
	return nil
}

// reset resets the devices of a quiesced board and reloads the kernel. RAM keeps what the loader
// does not overwrite, as on a PC, except that hot-added memory is unplugged.
func (b *board) reset() error {
	for _, d := range b.all {
		d.Reset()
	}
	return b.boot()
}

// boot resets the vCPUs, has the machine load the kernel, and prepares the
// bootstrap processor for it.
func (b *board) boot() error {
	for _, c := range b.cpus {
		if err := c.reset(); err != nil {
			return fmt.Errorf("vCPU %d: %w", c.id, err)
		}
	}
	if d := b.machine.Mem(); d != nil {
		d.UnplugAll()
	}
	entry, err := b.load()
	if err != nil {
		return err
	}
	bsp := b.cpus[0]
	apic.VirtualWire(bsp.area)
	b.setTSC(0)
	return bsp.begin(entry.State)
}

// load prepares the firmware, or loads the kernel.
func (b *board) load() (*boot.Entry, error) {
	ctx, done := b.vm.ctl.cancellable(context.Background())
	defer done()
	if b.vm.cfg.Firmware.Kind != machine.NoFirmware {
		return b.machine.BootFirmware(ctx)
	}
	k, err := kernelSource{b}.kernel(ctx)
	if err != nil {
		return nil, err
	}
	return b.machine.Boot(k)
}

// begin loads the state that the loader prepared into the bootstrap processor. Registers that no
// boot protocol defines keep their reset values.
func (c *cpu) begin(s *x86.State) error {
	const groups = x86.GroupGPR | x86.GroupIP | x86.GroupCR | x86.GroupSeg | x86.GroupTable | x86.GroupInterrupt
	return c.v.Load(groups, s)
}

// timerPanicked ends the VM after a panic in a device's timer.
func (b *board) timerPanicked(p any) { b.panicked("a device timer", p, debug.Stack(), nil) }

// inputPanicked crashes the VM after a panic in its serial port during console input.
func (b *board) inputPanicked(p any) { b.panicked("the serial port", p, debug.Stack(), nil) }

// devicePanicked crashes the VM after a panic in a device that was called from a thread shared
// with other VMs.
func (b *board) devicePanicked(device string, p any, stack []byte) { b.panicked(device, p, stack, nil) }
