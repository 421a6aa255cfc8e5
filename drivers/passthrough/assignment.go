package passthrough

import (
	"errors"
	"fmt"
	"slices"

	"ringo/drivers/pci"
	"ringo/internal/passthrough"
)

// assignment implements passthrough.Assignment.
type assignment struct {
	host      *Host
	driverVM  bool
	functions []*function

	detach  func() error // nil unless it is attached
	release func()
	// used says that a guest may have changed the functions since their last reset.
	used     bool
	closed   bool
	closeErr error
}

func (a *assignment) has(d *device) bool {
	return slices.ContainsFunc(a.functions, func(f *function) bool { return f.device == d })
}

// open takes the groups from the firmware or their last owner.
func (a *assignment) open() error {
	for _, d := range a.host.members(a) {
		_ = d.ifPresent(func() error {
			d.Drain() // a member that nobody has asked for may share a requester ID
			if d.state == nil {
				d.prepare()
			}
			return nil
		})
	}
	for _, f := range a.functions {
		err := fmt.Errorf("%v: its physical function has just been reset; try again", f.Device)
		_ = f.ifPresent(func() error {
			if f.virtual != nil {
				f.virtual.user = f
			}
			err = f.mapBARs()
			return nil
		})
		if err != nil {
			return err
		}
	}
	return a.Reset()
}

// prepare saves the configuration that the device gets after each reset.
func (d *device) prepare() {
	d.Wake()
	d.CloseInterrupts()
	d.ForbidBypass()
	d.PrepareLink()
	d.EnableRegisters()
	d.state = d.Save()
}

func (a *assignment) Functions() (all []passthrough.Function) {
	for _, f := range a.functions {
		switch {
		case f.family != nil:
			all = append(all, pf{f})
		case f.virtual != nil:
			all = append(all, vf{f})
		default:
			all = append(all, f)
		}
	}
	return all
}

func (a *assignment) Reserved() (all []passthrough.Range) {
	for _, f := range a.functions {
		if a.driverVM {
			all = append(all, a.host.cfg.IOMMU.Reserved(f.Device)...)
		}
	}
	return all
}

func (a *assignment) Attach(ram []passthrough.Extent, release func()) (err error) {
	if a.detach != nil || a.closed {
		release()
		return errors.New("the PCI devices are attached already, or closed")
	}
	var devices []*pci.Device
	for _, f := range a.functions {
		devices = append(devices, f.Device)
	}
	a.release, a.used = release, true
	a.detach, err = a.host.cfg.IOMMU.Attach(devices, ram, a.Reserved())
	return err
}

func (a *assignment) Reset() error {
	var errs []error
	var buses []*device // the first function of each that was reset
	a.stop()
	for _, f := range a.functions {
		switch {
		case f.request.NoReset:
		case f.reset != passthrough.ResetBus:
			errs = append(errs, f.ifPresent(f.Reset))
		case !slices.Contains(buses, f.bus[0]):
			buses = append(buses, f.bus[0])
			errs = append(errs, resetBus(f.bus))
		}
	}
	return errors.Join(errs...)
}

func (a *assignment) stop() {
	for _, f := range a.functions {
		_ = f.ifPresent(func() error {
			f.stop()
			return nil
		})
	}
}

func resetBus(bus []*device) error {
	var devices []*pci.Device
	var states []*pci.State
	for _, d := range bus {
		devices, states = append(devices, d.Device), append(states, d.state)
	}
	return pci.ResetBus(devices, states)
}

// Close detaches before it resets, so that the guest's memory does not wait for a device that hangs.
func (a *assignment) Close() error {
	if a.closed {
		return a.closeErr
	}
	a.closed = true
	a.stop()
	var broken error
	if a.detach != nil {
		if err := a.detach(); err != nil {
			broken = fmt.Errorf("the devices may still reach the VM's memory, which is not used again: %w", err)
		} else {
			a.release()
		}
	}
	a.closeErr = broken
	if a.used {
		a.closeErr = errors.Join(broken, a.Reset())
	}
	for _, f := range a.functions {
		if f.virtual != nil {
			vf{f}.leave()
		}
	}
	a.host.release(a, broken)
	return a.closeErr
}
