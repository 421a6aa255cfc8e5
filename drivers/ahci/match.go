package ahci

import "ringo/drivers/pci"

// Match reports whether the driver supports a device. Many servers come with Intel's controllers in RAID mode. That
// RAID is software, so they are still AHCI adapters. The SATA capability tells them from VMD, which has the same class.
func Match(d *pci.Device) bool {
	const intel, classRAID, capSATA = 0x8086, 0x010400, 0x12
	return d.Class == Class || d.Vendor == intel && d.Class == classRAID && d.Capability(capSATA) != 0
}
