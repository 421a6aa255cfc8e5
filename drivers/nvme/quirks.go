package nvme

import (
	"slices"

	"ringo/drivers/pci"
)

// noWriteZeroes lists, by vendor, controllers that offer Write Zeroes but fail, hang or
// take very long with it. Linux does not use the command on them either.
var noWriteZeroes = map[uint16][]uint16{
	0x144d: {0xa809, 0xa80b, 0xa822},                 // Samsung MZALQ, PM9B1, PM1725a
	0x15b7: {0x2001},                                 // SanDisk Skyhawk
	0x1987: {0x5019, 0x5021},                         // Phison E19, E21
	0x1c5c: {0x1504, 0x1d59},                         // SK hynix PC400, BC901
	0x1cc4: {0x6302, 0x6303},                         // UMIS RPJTJ
	0x1d97: {0x2263},                                 // SPCC
	0x2646: {0x5016, 0x5018, 0x501a, 0x501b, 0x501e}, // Kingston OM3 and OM8
	0x8086: {0xf1a5},                                 // Intel 600p and P3100
}

func badWriteZeroes(d *pci.Device) bool { return slices.Contains(noWriteZeroes[d.Vendor], d.Product) }
