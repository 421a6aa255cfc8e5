package machine

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"ringo/boot/layout"
	"ringo/devices/ahci"
	"ringo/devices/diskerror"
	"ringo/devices/diskio"
	"ringo/devices/nvme"
	"ringo/devices/virtio/blk"
	"ringo/storage/block"
)

// sataFunction is the AHCI controller's function in the slot of the LPC bridge.
const sataFunction = 2

// addSATA adds the AHCI controller. Its ports have the SATA disks in their order, then the CD drives.
func (m *Machine) addSATA() error {
	c := &m.cfg
	m.slots.nvmeAt = len(m.all)
	if c.Backends == nil {
		return nil
	}
	h := c.dmaHost()
	var drives []ahci.Drive
	for _, d := range c.Backends.Disks {
		if d.Bus == BusSATA {
			drives = append(drives, ahci.Drive{Backend: c.backend(&d), Serial: cmp.Or(d.Serial, serialOf(m.driveID(bootDisk, d.Slot-firstDisk)))})
		}
	}
	firstCD := len(drives)
	for i, d := range c.Backends.cdromsOn(BusSATA) {
		drives = append(drives, ahci.Drive{Disk: c.gated(d.Medium), Serial: serialOf(m.driveID(bootCDROM, i)), CDROM: true, OnEject: d.OnEject})
	}
	if len(drives) == 0 {
		return nil
	}
	controller, err := ahci.New(h, drives)
	if err != nil {
		return err
	}
	m.all = append(m.all, controller)
	if len(drives) > firstCD {
		m.cdroms = sataCDROMs{controller, firstCD}
	}
	return m.pci.AddFunction(layout.LPCSlot, sataFunction, controller.Function())
}

func (c *Config) backend(d *Disk) diskio.Backend {
	return diskio.Backend{Disk: c.forGuest(d), Policy: c.policy(d)}
}

// policy returns the disk's policy. If the guest's driver times out, that also stalls the guest while the disk is full.
func (c *Config) policy(d *Disk) diskerror.Policy {
	own, stall := d.Policy, c.stalls.owner(fullDisks)
	if !d.TimesOut {
		return own
	}
	stalling := own
	stalling.OnHold = func(err error) {
		if errors.Is(err, block.ErrNoSpace) {
			stall.Begin()
		}
		if own.OnHold != nil {
			own.OnHold(err)
		}
	}
	stalling.OnRelease = func() {
		stall.End()
		own.Released()
	}
	return stalling
}

// addDisk makes the device of a disk that has a PCI function of its own.
func (m *Machine) addDisk(d Disk) error {
	if d.Bus.IsSCSI() {
		return m.addSCSI(d)
	}
	c, number := &m.cfg, d.Slot-firstDisk
	name := fmt.Sprintf("disk%d", number)
	if d.Bus == BusNVMe && c.Version.Has(Q35) {
		id := m.driveID(bootDisk, number)
		return m.occupy(d.Slot, nvme.New(c.dmaHost(), nvme.Config{
			Name: name, Backend: c.backend(&d), Serial: cmp.Or(d.Serial, serialOf(id)), NGUID: id, VCPUs: len(c.Areas),
		}))
	}
	v, err := blk.New(c.virtioHost(), blk.Config{
		Name: name, Disk: c.forGuest(&d), Serial: d.Serial, Policy: c.policy(&d), Queues: min(len(c.Areas), blk.MaxQueues),
	})
	if err != nil {
		return err
	}
	return m.occupy(d.Slot, v)
}

// driveID identifies a drive by the VM's UUID, so that it is the same on every node.
func (m *Machine) driveID(kind string, number int) [16]byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %s%d", m.cfg.UUID, kind, number))
	return [16]byte(sum[:])
}

func serialOf(id [16]byte) string { return "RINGO" + hex.EncodeToString(id[:6]) }
