package machine

import (
	"fmt"
	"slices"

	"ringo/boot/layout"
)

// The kinds of devices that firmware boots from.
const (
	bootDisk  = "disk"
	bootCDROM = "cdrom"
	bootNIC   = "nic"
)

// BootOnce is what firmware tries first: disk, cdrom, nic, BootSetup, or nothing.
type BootOnce string

// BootSetup opens the setup of UEFI.
const BootSetup BootOnce = "setup"

// before returns a Firmware.BootOrder with o in front.
func (o BootOnce) before(names []string) []string {
	return slices.Concat([]string{string(o)}, orDefault(names))
}

func orDefault(names []string) []string {
	if len(names) == 0 {
		return []string{bootDisk, bootCDROM}
	}
	return names
}

// bootDevice is a disk, CD drive or NIC with its Open Firmware path, by which fw_cfg names it.
type bootDevice struct {
	kind   string
	number int
	path   string
}

// bootDevices lists the bootable devices of a machine.
type bootDevices []bootDevice

// add appends a device. The format yields its path below the root complex.
func (b *bootDevices) add(kind string, number int, format string, args ...any) {
	*b = append(*b, bootDevice{kind, number, "/pci@i0cf8/" + fmt.Sprintf(format, args...)})
}

// bootDevices returns the machine's current bootable devices.
func (m *Machine) bootDevices() (b bootDevices) {
	backends, port := m.cfg.Backends, 0
	if backends == nil {
		return nil
	}
	sata := func(kind string, number int) {
		b.add(kind, number, "pci8086,2922@%x,%x/drive@%x/disk@0", layout.LPCSlot, sataFunction, port)
		port++
	}
	for i, d := range backends.Disks {
		switch d.Bus {
		case BusSATA:
			sata(bootDisk, i)
		case BusNVMe: // OVMF knows an NVMe controller only by this name, whatever its IDs are
			b.add(bootDisk, i, "pci8086,5845@%x/namespace@1,0", d.Slot)
		case BusVirtioSCSI, BusPVSCSI:
			b.add(bootDisk, i, "scsi@%x/channel@0/disk@%x,%x", d.Slot, d.Address.Target, d.Address.LUN)
		default:
			b.add(bootDisk, i, "scsi@%x/disk@0,0", d.Slot)
		}
	}
	for i := range backends.CDROMs {
		sata(bootCDROM, i)
	}
	for i, n := range backends.NICs {
		b.add(bootNIC, i, "ethernet@%x/ethernet-phy@0", n.Slot)
	}
	return b
}

// order returns the fw_cfg file for a Firmware.BootOrder. By default disks come before CD drives, so
// that an installer does not start again when it has finished.
func (b bootDevices) order(names []string) []byte {
	names = orDefault(names)
	sorted := slices.SortedStableFunc(slices.Values(b), func(x, y bootDevice) int { return x.number - y.number })
	var text []byte
	for _, name := range names {
		for i, d := range sorted {
			if d.path != "" && (name == d.kind || name == fmt.Sprint(d.kind, d.number)) {
				text, sorted[i].path = append(text, d.path+"\n"...), ""
			}
		}
	}
	return append(text, 0)
}
