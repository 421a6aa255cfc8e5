package main

import (
	"fmt"
	"slices"

	"ringo/drivers/pci"
	"ringo/x86/nested"
)

// classIDE is the PCI base class and subclass of an IDE controller.
const classIDE = 0x0101

// missingDevices returns a warning if the node has no NIC, and one if it has no disk.
func missingDevices(nics, disks int, devices []*pci.Device, under nested.Hypervisor) (all []string) {
	advice := "; the console's command report lists its devices"
	if under == nested.HyperV {
		advice = "; Ringo has no driver for Hyper-V's devices, and no setting of the VM helps"
	}
	if nics == 0 {
		all = append(all, "this machine has no NIC that Ringo can use, so it cannot be adopted or managed remotely"+advice)
	}
	if i := slices.IndexFunc(devices, func(d *pci.Device) bool { return d.Class>>8 == classIDE }); i >= 0 && under != nested.HyperV {
		advice = fmt.Sprintf("; the IDE adapter %v has no driver, so choose AHCI in the firmware's setup, or SATA or NVMe in a VM", devices[i])
	}
	if disks == 0 {
		all = append(all, "this machine has no disk that Ringo can use"+advice)
	}
	return all
}
