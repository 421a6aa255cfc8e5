package hv

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/internal/usbdev"
	"ringo/machine"
)

// CPUs is the part of a Config about vCPUs that can change while the VM is on.
type CPUs struct {
	Count, Weight, CapPercent, CapRemainder, ReservePercent uint32
	Pins                                                    []int
}

func (vm *VM) cpus() CPUs {
	if c := vm.changedCPUs.Load(); c != nil {
		return *c
	}
	c := &vm.cfg
	return CPUs{Count: c.VCPUs, Weight: c.Weight, CapPercent: c.CapPercent, CapRemainder: c.CapRemainder, ReservePercent: c.ReservePercent, Pins: c.Pins}
}

// present returns the vCPUs that the guest has. The others have no goroutine, so no IPI can start them.
func (b *board) present() []*cpu { return b.cpus[:b.vm.cpus().Count] }

// hotplug briefly pauses a powered-on VM to change its hardware. If change was called, its error is
// the result.
func (vm *VM) hotplug(change func(b *board) error) error {
	const op = "hot-plug"
	return vm.operate(op, func() error {
		if err := vm.in(op, StateRunning, StatePaused); err != nil {
			return err
		}
		b := vm.board
		if err := b.checkUnprotected(op); err != nil {
			return err
		}
		if b.migration.Load().isActive() {
			return fmt.Errorf("VM %s: %w", vm.Name(), ErrMoving)
		}
		ctx, cancel := context.WithTimeout(context.Background(), vm.patience)
		defer cancel()
		var result error
		called := false
		err := vm.quiesced(ctx, func() error {
			before := b.fixedMemory()
			called, result = true, change(b)
			b.all = slices.Concat(b.all[:len(b.cpus)], b.machine.Devices()) // the local APICs come first
			b.budget.Force(b.fixedMemory())
			b.budget.Give(before)
			return nil
		})
		if !called {
			return err
		}
		if err != nil {
			b.end(Reason{Cause: CauseHost, Detail: "it did not resume after a hot-plug: " + err.Error()})
		}
		return result
	})
}

// SetCPUs hot-adds vCPUs, and changes their share of the host's CPUs. The change also applies to
// later starts.
func (vm *VM) SetCPUs(c CPUs) error {
	if c.Count == vm.cpus().Count {
		return vm.setCPUShare(c)
	}
	return vm.hotplug(func(b *board) error {
		had := vm.cpus().Count
		if c.Count < had || int(c.Count) > len(b.cpus) {
			return fmt.Errorf("%w: VM %s asks for %d vCPUs; %d to %d are possible while it runs", ErrConfig, vm.Name(), c.Count, had, len(b.cpus))
		}
		added := b.cpus[had:c.Count]
		for _, x := range added {
			if err := x.insert(); err != nil {
				return fmt.Errorf("vCPU %d: %w", x.id, err)
			}
		}
		vm.changedCPUs.Store(&c)
		b.setShare(c.share())
		b.applyShare()
		for _, x := range added {
			b.gate.enter()
			go x.main()
		}
		if len(added) > 0 {
			b.machine.PlugVCPUs(int(c.Count))
		}
		return nil
	})
}

// setCPUShare changes nothing that the guest sees, so it needs no pause, and leaves a secondary valid.
func (vm *VM) setCPUShare(c CPUs) error {
	const op = "change the CPU share of"
	return vm.operate(op, func() error {
		if err := vm.in(op, StateRunning, StatePaused); err != nil {
			return err
		}
		b := vm.board
		if b.migration.Load().isActive() && b.checkUnprotected(op) == nil { // it may be throttling the VM
			return fmt.Errorf("VM %s: %w", vm.Name(), ErrMoving)
		}
		vm.changedCPUs.Store(&c)
		b.setShare(c.share())
		if vm.State() == StatePaused {
			b.applyShare()
		} else {
			b.kickAll()
		}
		return nil
	})
}

// insert prepares a vCPU that was absent. It discards the IPIs that were broadcast meanwhile.
func (c *cpu) insert() error {
	c.lapic.Reset()
	c.area.Request.Store(0)
	if err := c.reset(); err != nil {
		return err
	}
	first, now := c.board.cpus[0].area, c.board.tsc()
	c.area.SetGuestTSC(first.GuestTSC(now)-first.TSCAdjust, now)
	return nil
}

// PlugDisk hot-adds a disk, as element at of the VM's Backends. The VM closes it, also after an error.
func (vm *VM) PlugDisk(at int, d machine.Disk) error {
	if err := vm.hotplug(func(b *board) error { return b.machine.PlugDisk(at, d) }); err != nil {
		return errors.Join(err, d.Release())
	}
	return nil
}

// PlugNIC adds a NIC to a powered-on VM, under the same rules as PlugDisk.
func (vm *VM) PlugNIC(at int, n machine.NIC) error {
	if err := vm.hotplug(func(b *board) error { return b.machine.PlugNIC(at, n) }); err != nil {
		return errors.Join(err, n.Close())
	}
	return nil
}

// PlugUSB adds the controller for the host's USB devices to a powered-on VM, under the same rules as PlugDisk.
func (vm *VM) PlugUSB(a usbdev.Assignment) error {
	if err := vm.hotplug(func(b *board) error { return b.machine.PlugUSB(a) }); err != nil {
		return errors.Join(err, a.Close())
	}
	return nil
}

// RequestEjects asks the guest to eject the devices in the given PCI slots, and withdraws all other
// requests. It returns the slots that the guest has released so far. A reset releases all of them.
func (vm *VM) RequestEjects(slots []int) (ejected []int, err error) {
	const op = "hot-unplug"
	err = vm.operate(op, func() error {
		if err := vm.in(op, StateRunning, StatePaused); err != nil {
			return err
		}
		m := vm.board.machine
		m.RequestEjects(slots)
		ejected = slices.DeleteFunc(slices.Clone(slots), func(slot int) bool { return !m.IsEjected(slot) })
		return nil
	})
	return ejected, err
}

// Unplug removes a device that the guest has released, and closes its backend. After an error the VM
// still has the device.
func (vm *VM) Unplug(slot int) error {
	var release func() error
	err := vm.hotplug(func(b *board) (err error) {
		release, err = b.machine.Unplug(slot)
		return err
	})
	if release == nil {
		return err
	}
	if err = errors.Join(err, release()); err != nil { // the guest runs meanwhile
		vm.host.Log("VM %s: closing what was in slot %d: %v", vm.Name(), slot, err)
	}
	return nil
}
