package main

import (
	"fmt"
	"slices"

	"ringo/drivers/pci"
	"ringo/node/drivervm"
)

// wanted are the classes of devices that a node would use, by base class and subclass (PCI
// Code and ID Assignment Specification 1.16, chapter 1). Old IDE adapters are in many
// machines with nothing behind them.
var wanted = map[uint32]string{
	0x0100: "SCSI adapter", 0x0104: "RAID adapter", 0x0106: "SATA adapter", 0x0107: "SAS adapter", 0x0108: "NVMe disk", 0x0180: "disk adapter",
	0x0200: "NIC", 0x0207: "InfiniBand adapter", 0x0280: "NIC", 0x0c04: "Fibre Channel adapter", 0x0c06: "InfiniBand adapter",
}

// unsupportedDevices names the devices of the wanted classes that no driver supports. It
// omits the devices that a driver VM may take.
func unsupportedDevices(devices []*pci.Device, table []pci.Driver) (all []string) {
	for _, d := range devices {
		kind := wanted[d.Class>>8]
		if forDriverVM(d) {
			continue
		}
		if kind != "" && !slices.ContainsFunc(table, func(r pci.Driver) bool { return r.Match(d) }) {
			all = append(all, fmt.Sprintf("%s %v", kind, d))
		}
	}
	return all
}

func forDriverVM(d *pci.Device) bool {
	_, pack := bootFiles()
	return pack != nil && drivervm.Drives(d.Class)
}
