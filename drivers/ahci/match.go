package ahci

import "ringo/drivers/pci"

// Match is for a row of the table of drivers. Intel's controllers stay AHCI adapters in RAID mode, in which
// many servers come: that RAID is software. The SATA capability tells them from VMD, which has the same class.
func Match(d *pci.Device) bool {
	const intel, classRAID, capSATA = 0x8086, 0x010400, 0x12
	return d.Class == Class || d.Vendor == intel && d.Class == classRAID && d.Capability(capSATA) != 0
}
