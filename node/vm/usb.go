package vm

import (
	"slices"

	"ringo/api/bundle"
	"ringo/config/settings"
	hw "ringo/machine"
	"ringo/node/hostusb"
)

// ErrAssignedUSB is wrapped by the errors of operations that an assigned USB device prevents.
var ErrAssignedUSB = hw.ErrAssignedUSB

// CheckSavable fails if a part of a running VM's state is in devices of the node.
func CheckSavable(d *bundle.VM) error {
	switch {
	case len(d.PCI) > 0:
		return ErrAssigned
	case len(d.USB) > 0:
		return ErrAssignedUSB
	}
	return nil
}

// openUSB starts the USB assignment when the VM gets its controller for host devices.
func (s *Backends) openUSB() *hostusb.Assignment {
	a := s.env.USB.Open(s.vm.Name(), s.vm.Latest().USB)
	s.usb.Store(a)
	return a
}

// selectUSB assigns the devices of the latest definition. It does not wait for usbStep, so a guest cannot keep a device
// by refusing to release the controller.
func (s *Backends) selectUSB() {
	if a := s.usb.Load(); a != nil {
		a.Select(s.vm.Latest().USB)
	}
}

// usbStep adds the controller with the first entry of usb, and removes it with the last.
func usbStep(last, next *instance) (step, bool) {
	was, is := last.def.USB, next.def.USB
	s := step{slot: bundle.USBSlot, apply: func(*VM, *bundle.VM) error { return nil }, text: func() ([]byte, error) {
		text, err := withSlots(last)
		if err != nil {
			return nil, err
		}
		return settings.CopyKeys(text, next.text, "usb")
	}}
	switch {
	case len(was) == 0:
		s.about = "the controller for USB devices was added"
		s.apply = func(v *VM, _ *bundle.VM) error { return v.machine().PlugUSB(v.backends.openUSB()) }
	case len(is) == 0:
		s.about, s.removes = "the controller for USB devices was removed", true
		s.apply = func(v *VM, _ *bundle.VM) error { return v.machine().Unplug(hw.AssignedUSBSlot) }
	}
	return s, last.def.HasChipset() && !slices.Equal(was, is)
}
