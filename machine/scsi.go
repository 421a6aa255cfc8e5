package machine

import (
	"cmp"
	"fmt"
	"slices"

	"ringo/boot/firmware/pvscsirom"
	"ringo/boot/layout"
	"ringo/devices/pvscsi"
	"ringo/devices/scsi"
	"ringo/devices/virtio/scsihost"
)

// scsiController is the controller in a slot. It exists while it has a disk.
type scsiController struct {
	kind Bus
	bus  *scsi.Bus
}

// SCSIControllers returns how many controllers the SCSI disks and CD drives need, and how many such disks there are.
func (c *Backends) SCSIControllers() (controllers, disks int) {
	var slots []int
	for i := range c.Disks {
		if d := &c.Disks[i]; d.Bus.IsSCSI() {
			slots = append(slots, d.Slot)
		}
	}
	disks = len(slots)
	if len(c.cdromsOn(BusVirtioSCSI)) > 0 {
		slots = append(slots, layout.LPCSlot)
	}
	slices.Sort(slots)
	return len(slices.Compact(slots)), disks
}

// unitOf describes a SCSI disk. Its default serial number follows from its address, so no two disks of a VM have the same.
// Windows crashes on such twins.
func (m *Machine) unitOf(d *Disk) scsi.Config {
	serial := serialOf(m.driveID(fmt.Sprintf("scsi %v in slot ", d.Address), d.Slot))
	return scsi.Config{
		Address: d.Address, Backend: m.cfg.backend(d),
		Vendor: d.Vendor, Product: d.Product, Serial: cmp.Or(d.Serial, serial), WWN: d.WWN,
	}
}

// addSCSI makes a controller with its disks, which have the same bus and slot.
func (m *Machine) addSCSI(disks ...Disk) error {
	c, kind, slot := &m.cfg, disks[0].Bus, disks[0].Slot
	var units []scsi.Config
	for i := range disks {
		units = append(units, m.unitOf(&disks[i]))
	}
	bus, err := scsi.NewBus(units)
	if err != nil {
		return err
	}
	var controller pluggable
	name := fmt.Sprintf("scsi%d", slot-firstDisk)
	if kind == BusPVSCSI {
		controller, err = c.newPVSCSI(name, slot, bus)
	} else {
		controller, err = scsihost.New(c.virtioHost(), scsihost.Config{Name: name, Bus: bus, Queues: min(len(c.Areas), scsihost.MaxQueues)})
	}
	if err != nil {
		bus.Close()
		return err
	}
	if err := m.occupy(slot, controller); err != nil {
		return err
	}
	m.slots.scsi[slot] = scsiController{kind, bus}
	return nil
}

// newPVSCSI gives the adapter an option ROM under UEFI. SeaBIOS has a driver of its own.
func (c *Config) newPVSCSI(name string, slot int, bus *scsi.Bus) (adapter pluggable, err error) {
	wiring := pvscsi.Config{Name: name, Bus: bus, Stall: c.stalls.owner(slot)}
	if c.Firmware.Kind == UEFI {
		if wiring.ROM, err = pvscsirom.Image(); err != nil {
			return nil, err
		}
	}
	return pvscsi.New(c.dmaHost(), wiring), nil
}

// controllerOf returns the bus of the controller that a disk belongs to; nil if the machine has none.
func (m *Machine) controllerOf(d *Disk) *scsi.Bus {
	if d.Slot < 0 || d.Slot >= len(m.slots.scsi) || m.slots.scsi[d.Slot].kind != d.Bus {
		return nil
	}
	return m.slots.scsi[d.Slot].bus
}

// sharing returns the disks that are on the same controller as one.
func (c *Backends) sharing(with *Disk) []Disk {
	return slices.DeleteFunc(slices.Clone(c.Disks), func(d Disk) bool { return d.Bus != with.Bus || d.Slot != with.Slot })
}

// releaseUnits returns the PCI slots that have to be ejected for some places. SCSI cannot ask the guest, so such a disk
// counts as released at once. A controller's last disk goes with the controller.
func (m *Machine) releaseUnits(places []int) (slots []int) {
	m.slots.released = nil
	leaving := map[int]int{} // by slot
	for _, place := range places {
		d := m.diskAt(place)
		if d == nil || !d.Bus.IsSCSI() {
			slots = append(slots, place)
			continue
		}
		leaving[d.Slot]++
		if leaving[d.Slot] == m.controllerOf(d).Len() {
			slots = append(slots, d.Slot)
		} else {
			m.slots.released = append(m.slots.released, place)
		}
	}
	return slots
}

// diskAt returns nil if no disk has the place.
func (m *Machine) diskAt(place int) *Disk {
	if c := m.cfg.Backends; c != nil {
		if i := slices.IndexFunc(c.Disks, func(d Disk) bool { return d.place() == place }); i >= 0 {
			return &c.Disks[i]
		}
	}
	return nil
}
