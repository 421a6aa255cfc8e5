package machine

import (
	"errors"
	"fmt"

	"ringo/devices/passthrough"
	"ringo/devices/scsiring"
)

// ErrAssigned is part of the error for what a VM with a PCI device of the host cannot do.
var ErrAssigned = passthrough.ErrUnsupported

// addAssigned adds the host's PCI devices, and the SCSI queues of a driver VM. They take the free slots
// of disks, from the last one down.
func (m *Machine) addAssigned() error {
	c := &m.cfg
	if c.Backends == nil || c.Backends.PCI == nil {
		return nil
	}
	if !c.Version.Has(Q35) {
		return fmt.Errorf("assigned PCI devices need the machine %s, not %s", Ringo3, c.Version.Name)
	}
	if c.HotAdd != 0 {
		return fmt.Errorf("hot-added memory: %w", ErrAssigned)
	}
	d, err := passthrough.New(passthrough.Config{Assignment: c.Backends.PCI, Memory: c.Memory, Stage2: c.Stage2, Log: c.Log})
	if err != nil {
		return err
	}
	m.all, m.lastBus = append(m.all, d), d.LastBus()
	if m.lastBus != 0 && m.pci.Bridges() != 0 {
		return errors.New("an assigned device with virtual functions needs the buses that a NIC with a name such as enp6s18 takes")
	}
	slot := firstNIC
	nextSlot := func() int {
		for slot--; slot > firstDisk && m.slots.occupants[slot] != nil; {
			slot--
		}
		return slot
	}
	if err := d.Plug(m.pci, nextSlot); err != nil {
		return err
	}
	for _, q := range c.Backends.SCSIRings {
		ring := scsiring.New(q, c.Memory)
		m.all = append(m.all, ring)
		if err := m.pci.Add(nextSlot(), &ring.Function); err != nil {
			return err
		}
	}
	return nil
}
