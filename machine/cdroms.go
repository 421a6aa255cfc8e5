package machine

import (
	"fmt"

	"ringo/boot/layout"
	"ringo/devices/ahci"
	"ringo/devices/scsi"
	"ringo/devices/virtio/scsihost"
	"ringo/storage/block"
)

// cdromFunction is the function of the CD drives' SCSI controller, in the slot of the LPC bridge. So it takes no slot from
// the disks, and stays when they come and go.
const cdromFunction = 4

// cdroms is the controller of a machine's CD drives.
type cdroms interface {
	change(drive int, medium block.Disk) error
	isEjected(drive int) bool
}

// cdromsOn returns the CD drives if they are on a bus.
func (c *Backends) cdromsOn(bus Bus) []CDROM {
	if (c.CDROMBus == BusVirtioSCSI) == (bus == BusVirtioSCSI) {
		return c.CDROMs
	}
	return nil
}

type sataCDROMs struct {
	controller *ahci.Controller
	firstPort  int
}

func (s sataCDROMs) change(drive int, medium block.Disk) error {
	s.controller.Change(s.firstPort+drive, medium)
	return nil
}

func (s sataCDROMs) isEjected(drive int) bool { return s.controller.Ejected(s.firstPort + drive) }

// scsiCDROMs has a target for each drive.
type scsiCDROMs struct{ bus *scsi.Bus }

func targetOf(drive int) scsi.Address { return scsi.Address{Target: uint8(drive)} }

func (s scsiCDROMs) change(drive int, medium block.Disk) error {
	return s.bus.ChangeMedium(targetOf(drive), medium)
}

func (s scsiCDROMs) isEjected(drive int) bool { return s.bus.Ejected(targetOf(drive)) }

// addSCSICDROMs adds the CD drives with their controller, if they are on virtio-scsi.
func (m *Machine) addSCSICDROMs() error {
	c := &m.cfg
	if c.Backends == nil || len(c.Backends.cdromsOn(BusVirtioSCSI)) == 0 {
		return nil
	}
	var units []scsi.Config
	for i, d := range c.Backends.CDROMs {
		units = append(units, scsi.Config{
			Address: targetOf(i), Serial: serialOf(m.driveID(bootCDROM, i)),
			Disk: c.gated(d.Medium), CDROM: true, OnEject: d.OnEject,
		})
	}
	bus, err := scsi.NewBus(units)
	if err != nil {
		return err
	}
	controller, err := scsihost.New(c.virtioHost(), scsihost.Config{Name: "scsi-cdroms", Bus: bus, Queues: 1})
	if err != nil {
		return err
	}
	m.all, m.cdroms = append(m.all, controller), scsiCDROMs{bus}
	return m.pci.AddFunction(layout.LPCSlot, cdromFunction, controller.Function())
}

// ChangeMedium puts a medium into a CD drive, or empties it for nil. The Backends then own the
// medium, and the caller closes the old one, which may be nil.
func (m *Machine) ChangeMedium(drive int, medium block.Disk) (old block.Disk, err error) {
	if !m.hasCDROM(drive) {
		return nil, fmt.Errorf("there is no CD drive %d", drive)
	}
	if err := m.cdroms.change(drive, m.cfg.gated(medium)); err != nil {
		return nil, err
	}
	d := &m.cfg.Backends.CDROMs[drive]
	old, d.Medium = d.Medium, medium
	return old, nil
}

// Ejected reports whether the guest has ejected the medium that was last put into a CD drive.
func (m *Machine) Ejected(drive int) bool { return m.hasCDROM(drive) && m.cdroms.isEjected(drive) }

func (m *Machine) hasCDROM(drive int) bool {
	return m.cdroms != nil && drive >= 0 && drive < len(m.cfg.Backends.CDROMs)
}
