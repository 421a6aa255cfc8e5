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
	for i := range backends.cdromsOn(BusSATA) {
		sata(bootCDROM, i)
	}
	for i := range backends.cdromsOn(BusVirtioSCSI) {
		b.add(bootCDROM, i, "scsi@%x,%x/channel@0/disk@%x,0", layout.LPCSlot, cdromFunction, i)
	}
	for i, n := range backends.NICs {
		if n.Bus == 0 {
			b.add(bootNIC, i, "ethernet@%x/ethernet-phy@0", n.Slot)
		} else {
			b.add(bootNIC, i, "pci-bridge@0,%x/ethernet@%x/ethernet-phy@0", n.Bus, n.Device)
		}
	}
	return b
}

// sorted returns the devices that a Firmware.BootOrder names, in that order. By default disks come before CD drives, so
// that an installer does not start again when it has finished.
func (b bootDevices) sorted(names []string) (named bootDevices) {
	byNumber := slices.SortedStableFunc(slices.Values(b), func(x, y bootDevice) int { return x.number - y.number })
	for _, name := range orDefault(names) {
		for _, d := range byNumber {
			if (name == d.kind || name == fmt.Sprint(d.kind, d.number)) && !slices.Contains(named, d) {
				named = append(named, d)
			}
		}
	}
	return named
}

// order returns the fw_cfg file for a Firmware.BootOrder.
func (b bootDevices) order(names []string) (text []byte) {
	for _, d := range b.sorted(names) {
		text = append(text, d.path+"\n"...)
	}
	return append(text, 0)
}
