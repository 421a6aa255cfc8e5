package ahci

import "ringo/drivers/pci"

// Adapters that claim 64-bit addresses, and corrupt data or fail with high ones.
var (
	jmicron32Bit = pci.ByID(0x197b, 0x0582, 0x0585)                                         // JMB582, JMB585
	amd32Bit     = pci.ByID(0x1002, 0x4380)                                                 // SB600
	asmedia43Bit = pci.ByID(0x1b21, 0x0601, 0x0602, 0x0611, 0x0612, 0x0621, 0x0622, 0x0624) // ASM106x
)

// reach is the end of the addresses that the adapter can use; 0: it can use all.
func (a *Adapter) reach() uint64 {
	switch {
	case a.caps&capWide == 0 || jmicron32Bit(a.dev) || amd32Bit(a.dev):
		return 1 << 32
	case asmedia43Bit(a.dev):
		return 1 << 43
	}
	return 0
}

// queues reports whether the adapter can use NCQ with a disk.
func (a *Adapter) queues(q diskQuirks) bool {
	const vendorATI = 0x1002
	return a.caps&capQueueing != 0 && q&noNCQ == 0 && (q&noNCQOnATI == 0 || a.dev.Vendor != vendorATI)
}
