package machine

import (
	"fmt"

	"ringo/boot/layout"
	"ringo/devices/xhci"
	"ringo/internal/usbdev"
)

// AssignedUSBSlot is the PCI slot of the controller for the host's USB devices. A machine has it only with
// Backends.USB, so the tablet's controller stays as it was released.
const AssignedUSBSlot = layout.LastHotplugSlot

// AssignedUSBMemory is the worst-case heap of that controller.
const AssignedUSBMemory = xhci.PassthroughMemory

// ErrAssignedUSB is wrapped by the errors of operations that this controller prevents.
var ErrAssignedUSB = xhci.ErrAssigned

func (m *Machine) addAssignedUSB() error {
	switch c := &m.cfg; {
	case c.Backends == nil || c.Backends.USB == nil:
		return nil
	case !c.Version.Has(Q35):
		return fmt.Errorf("assigned USB devices need the machine %s, not %s", Ringo3, c.Version.Name)
	default:
		return m.addUSBController(c.Backends.USB)
	}
}

func (m *Machine) addUSBController(a usbdev.Assignment) error {
	return m.occupy(AssignedUSBSlot, xhci.NewPassthrough(m.cfg.Memory, m.cfg.Clock, a, m.cfg.Log))
}

// PlugUSB adds the controller for the host's USB devices, under the same rules as PlugDisk.
func (m *Machine) PlugUSB(a usbdev.Assignment) error {
	err := m.plug(AssignedUSBSlot, func() error { return m.addUSBController(a) })
	if err == nil {
		m.cfg.Backends.USB = a
	}
	return err
}
