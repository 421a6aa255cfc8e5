package machine

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	"ringo/boot/layout"
	"ringo/devices/ahci"
	"ringo/devices/diskio"
	"ringo/devices/nvme"
	"ringo/storage/block"
)

// sataFunction is the AHCI controller's function in the slot of the LPC bridge.
const sataFunction = 2

// sata is the AHCI controller. Its ports have the SATA disks in their order, then the CD drives.
type sata struct {
	controller   *ahci.Controller // nil if there is neither
	firstCD, cds int
}

// addEmulatedDisks adds the controllers of the CD drives and of the disks that are not virtio.
func (m *Machine) addEmulatedDisks() error {
	c := &m.cfg
	if c.Cards == nil {
		return nil
	}
	h := c.dmaHost()
	var drives []ahci.Drive
	plug := func(kind string, number int, d ahci.Drive) {
		m.bootDevices.add(kind, number, "pci8086,2922@%x,%x/drive@%x/disk@0", layout.LPCSlot, sataFunction, len(drives))
		drives = append(drives, d)
	}
	for i, d := range c.Cards.Disks {
		backend := diskio.Backend{Disk: d.forGuest(), Hold: d.Hold, OnHold: d.OnHold}
		id := m.driveID(bootDisk, i)
		serial := cmp.Or(d.Serial, serialOf(id))
		switch d.Bus {
		case BusSATA:
			plug(bootDisk, i, ahci.Drive{Backend: backend, Serial: serial})
		case BusNVMe:
			controller := nvme.New(h, nvme.Config{Name: fmt.Sprintf("disk%d", i), Backend: backend, Serial: serial, NGUID: id, VCPUs: len(c.Areas)})
			if err := m.pci.Add(firstDisk+i, controller.Function()); err != nil {
				return err
			}
			m.all = append(m.all, controller)
			// OVMF knows an NVMe controller only by this name, whatever its IDs are.
			m.bootDevices.add(bootDisk, i, "pci8086,5845@%x/namespace@1,0", firstDisk+i)
		}
	}
	m.sata.firstCD, m.sata.cds = len(drives), len(c.Cards.CDROMs)
	for i, d := range c.Cards.CDROMs {
		plug(bootCDROM, i, ahci.Drive{Backend: diskio.Backend{Disk: d.Medium}, Serial: serialOf(m.driveID(bootCDROM, i)), CDROM: true, OnEject: d.OnEject})
	}
	if len(drives) == 0 {
		return nil
	}
	controller, err := ahci.New(h, drives)
	if err != nil {
		return err
	}
	m.sata.controller, m.all = controller, append(m.all, controller)
	return m.pci.AddFunction(layout.LPCSlot, sataFunction, controller.Function())
}

// driveID identifies a drive by the VM's UUID, so that it is the same on every node.
func (m *Machine) driveID(kind string, number int) [16]byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %s%d", m.cfg.UUID, kind, number))
	return [16]byte(sum[:])
}

func serialOf(id [16]byte) string { return "RINGO" + hex.EncodeToString(id[:6]) }

// ChangeMedium puts a medium into a CD drive, or empties it for nil. The medium becomes that of the
// Cards, and the caller closes the old one, which may be nil.
func (m *Machine) ChangeMedium(drive int, medium block.Disk) (old block.Disk, err error) {
	if !m.hasCDROM(drive) {
		return nil, fmt.Errorf("there is no CD drive %d", drive)
	}
	m.sata.controller.Change(m.sata.firstCD+drive, medium)
	d := &m.cfg.Cards.CDROMs[drive]
	old, d.Medium = d.Medium, medium
	return old, nil
}

// Ejected tells whether the guest has ejected the medium that was last put into a CD drive.
func (m *Machine) Ejected(drive int) bool {
	return m.hasCDROM(drive) && m.sata.controller.Ejected(m.sata.firstCD+drive)
}

func (m *Machine) hasCDROM(drive int) bool { return drive >= 0 && drive < m.sata.cds }
