package machine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"ringo/boot/layout"
	"ringo/devices"
	"ringo/devices/nvme"
	"ringo/devices/pci"
)

// ErrHotplug means that a device cannot be added or removed while the machine is on.
var ErrHotplug = errors.New("no hot-plug")

// pluggable is the PCI device of a disk, a NIC or the host's USB devices.
type pluggable interface {
	devices.Device
	Function() *pci.Function
}

// slots holds the devices of disks and NICs. Their order in the saved state depends only on their
// slots, so it is the same whether they were hot-plugged or present at power-on.
type slots struct {
	occupants [layout.LastHotplugSlot + 1]pluggable
	// The NVMe controllers, and the other devices, come before these elements of Machine.all.
	nvmeAt, othersAt int
	ejected          atomic.Uint32 // a bit for each device that the guest has released

	scsi     [layout.LastHotplugSlot + 1]scsiController
	released []int // the places of the SCSI disks that can be removed while their controllers stay
}

// devices lists either the NVMe controllers or all other devices.
func (s *slots) devices(controllers bool) (all []devices.Device) {
	for _, c := range s.occupants {
		if _, is := c.(*nvme.Controller); c != nil && is == controllers {
			all = append(all, c)
		}
	}
	return all
}

// number assigns each disk and NIC without a slot the slot of its position. c may be nil.
func (c *Backends) number() {
	if c == nil {
		return
	}
	for i := range c.Disks {
		c.Disks[i].Slot = cmp.Or(c.Disks[i].Slot, firstDisk+i)
	}
	for i := range c.NICs {
		c.NICs[i].Slot = cmp.Or(c.NICs[i].Slot, firstNIC+i)
	}
}

// occupy puts a device on the bus. After an error the device is closed.
func (m *Machine) occupy(slot int, c pluggable) error {
	if slot < layout.FirstHotplugSlot || slot > layout.LastHotplugSlot {
		return errors.Join(fmt.Errorf("%w: %s: there is no slot %d for it", pci.ErrFunction, c.Name(), slot), c.Close())
	}
	if err := m.pci.Add(slot, c.Function()); err != nil {
		return errors.Join(err, c.Close())
	}
	m.slots.occupants[slot] = c
	return nil
}

// PlugDisk adds a disk to a paused machine, as element at of its Backends. After an error the disk is
// still the caller's.
func (m *Machine) PlugDisk(at int, d Disk) error {
	if d.Bus == BusSATA {
		return fmt.Errorf("%w: the disk is on the SATA bus", ErrHotplug)
	}
	var err error
	switch bus := m.controllerOf(&d); {
	case bus == nil:
		err = m.plug(d.Slot, func() error { return m.addDisk(d) })
	case m.isEjected(d.Slot):
		err = fmt.Errorf("%w: the guest has given up the controller in slot %d", ErrHotplug, d.Slot)
	default:
		err = bus.Plug(m.unitOf(&d))
	}
	if err == nil {
		m.cfg.Backends.Disks = slices.Insert(m.cfg.Backends.Disks, at, d)
	}
	return err
}

// PlugNIC adds a NIC to the machine, under the same rules as PlugDisk.
func (m *Machine) PlugNIC(at int, n NIC) error {
	if n.Bus != 0 {
		return fmt.Errorf("%w: the NIC is behind a bridge", ErrHotplug)
	}
	err := m.plug(n.Slot, func() error { return m.addNIC(n) })
	if err == nil {
		m.cfg.Backends.NICs = slices.Insert(m.cfg.Backends.NICs, at, n)
	}
	return err
}

func (m *Machine) plug(slot int, add func() error) error {
	if !m.cfg.Version.Has(Q35) || m.cfg.Backends == nil {
		return fmt.Errorf("%w: the machine is a %s", ErrHotplug, m.cfg.Version.Name)
	}
	if err := add(); err != nil {
		return err
	}
	if err := m.slots.occupants[slot].Start(); err != nil {
		return errors.Join(err, m.vacate(slot))
	}
	m.q35.hotplug.Plugged(slot)
	return nil
}

// vacate takes a quiesced device off the bus, and closes it.
func (m *Machine) vacate(slot int) error {
	c := m.slots.occupants[slot]
	m.slots.occupants[slot], m.slots.scsi[slot] = nil, scsiController{}
	m.slots.ejected.And(^uint32(1 << slot))
	m.pci.Remove(slot)
	return c.Close()
}

// RequestEjects asks the guest to eject the devices in some places, and withdraws all other requests: devices that the
// guest has already released are offered to it again. A place is a slot, or a Disk.Place.
func (m *Machine) RequestEjects(places []int) {
	h, wanted := m.q35.hotplug, m.releaseUnits(places)
	for slot, c := range m.slots.occupants {
		switch {
		case c == nil || h == nil:
		case slices.Contains(wanted, slot):
			if !m.isEjected(slot) {
				h.RequestEject(slot)
			}
		case h.Withdraw(slot) || m.isEjected(slot):
			m.slots.ejected.And(^uint32(1 << slot))
			m.pci.Hide(slot, false)
			h.Plugged(slot)
		}
	}
}

// ejected is called when the guest has released a requested device, or was reset. The device stays
// in the saved state until Unplug, as it does in the VM's definition.
func (m *Machine) ejected(slot int) {
	m.pci.Hide(slot, true)
	m.slots.ejected.Or(1 << slot)
	if m.cfg.OnEject != nil {
		m.cfg.OnEject()
	}
}

// IsEjected reports whether the device in a place can be removed.
func (m *Machine) IsEjected(place int) bool {
	if d := m.diskAt(place); d != nil {
		return m.isEjected(d.Slot) || slices.Contains(m.slots.released, place)
	}
	return m.isEjected(place)
}

// isEjected reports whether the guest has released the device in a slot.
func (m *Machine) isEjected(slot int) bool { return m.slots.ejected.Load()&(1<<slot) != 0 }

// Unplug removes an ejected device from a paused machine. If release is not nil, the device is
// removed and the caller calls release to close its backend.
func (m *Machine) Unplug(place int) (release func() error, err error) {
	c, d := m.cfg.Backends, m.diskAt(place)
	if !m.IsEjected(place) || d == nil && (m.slots.occupants[place] == nil || m.slots.scsi[place].bus != nil) {
		return nil, fmt.Errorf("%w: the guest has not given up slot %d", ErrHotplug, place)
	}
	switch {
	case d != nil:
		return m.unplugDisk(*d)
	case place == AssignedUSBSlot && c.USB != nil:
		release, c.USB = c.USB.Close, nil
	default:
		i := slices.IndexFunc(c.NICs, func(n NIC) bool { return n.Slot == place })
		release = c.NICs[i].Close
		c.NICs = slices.Delete(c.NICs, i, i+1)
	}
	return release, m.vacate(place)
}

func (m *Machine) unplugDisk(d Disk) (release func() error, err error) {
	c, bus := m.cfg.Backends, m.controllerOf(&d)
	if bus != nil && bus.Len() == 1 && !m.isEjected(d.Slot) {
		return nil, fmt.Errorf("%w: the guest has not given up the controller in slot %d", ErrHotplug, d.Slot)
	}
	c.Disks = slices.DeleteFunc(c.Disks, func(other Disk) bool { return other.place() == d.place() })
	m.slots.released = slices.DeleteFunc(m.slots.released, func(place int) bool { return place == d.place() })
	if bus != nil && bus.Len() > 1 {
		return d.Release, bus.Unplug(d.Address)
	}
	return d.Release, m.vacate(d.Slot)
}
