package pci

import "slices"

// Errata of devices and ports. Linux 6.12 works around the same ones, in drivers/pci/quirks.c.

const (
	vendorAMD      = 0x1022
	vendorATI      = 0x1002
	vendorASMedia  = 0x1b21
	vendorBroadcom = 0x14e4
	vendorChelsio  = 0x1425
	vendorIntel    = 0x8086
)

type match = func(*Device) bool

func anyOf(all ...match) match {
	return func(d *Device) bool { return slices.ContainsFunc(all, func(m match) bool { return m(d) }) }
}

// idRange is the first and the last of some product IDs.
type idRange [2]uint16

func byRange(vendor uint16, ranges []idRange) match {
	return func(d *Device) bool {
		return d.Vendor == vendor && slices.ContainsFunc(ranges, func(s idRange) bool { return s[0] <= d.Product && d.Product <= s[1] })
	}
}

// Isolation.
var (
	// wideACS matches the root ports of Intel's 100 and 200 series, whose ACS registers have 32 bits.
	wideACS = byRange(vendorIntel, []idRange{{0x9d10, 0x9d1b}, {0xa110, 0xa11f}, {0xa167, 0xa16a}, {0xa290, 0xa29f}, {0xa2e7, 0xa2ee}})
	// pchPort matches the root ports of Intel's 5 to 9 series, C600 and C610. They have registers in the chip set
	// instead of ACS.
	pchPort = byRange(vendorIntel, []idRange{
		{0x1c10, 0x1c1f}, {0x1d10, 0x1d1e}, {0x1e10, 0x1e1f}, {0x3b42, 0x3b51}, {0x8c10, 0x8c1f}, {0x8c90, 0x8c9e},
		{0x8d10, 0x8d1e}, {0x9c10, 0x9c1b}, {0x9c90, 0x9c9b},
	})
	// noPeerTraffic matches NICs without ACS whose vendors state that no function can reach another.
	noPeerTraffic = anyOf(
		ByID(vendorIntel,
			0x105e, 0x105f, 0x1060, 0x10a7, 0x10a9, 0x10c6, 0x10c9, 0x10d6, 0x10d9, 0x10db, 0x10dd, 0x10e1, 0x10e6, 0x10e7, 0x10e8,
			0x10f1, 0x10f7, 0x10f8, 0x10f9, 0x10fa, 0x10fb, 0x10fc, 0x1507, 0x1509, 0x150a, 0x150d, 0x150e, 0x150f, 0x1510, 0x1511,
			0x1514, 0x1516, 0x1518, 0x151c, 0x1521, 0x1522, 0x1523, 0x1524, 0x1526, 0x1527, 0x1529, 0x152a, 0x154d, 0x154f, 0x1551,
			0x1558, 0x15b7, 0x15b8),
		ByID(vendorBroadcom, 0x16d7, 0x1750, 0x1751, 0x1752, 0x1760, 0x1761, 0x1762, 0x1763),
		ByID(0x1924, 0x0903, 0x0923, 0x0a03),       // Solarflare
		ByID(0x10df, 0x0720), ByID(0x19a2, 0x0710), // Emulex
	)
)

// Requester IDs.
var (
	// usesFunction1 matches SATA controllers that send DMA as function 1, whether or not that function exists. These
	// are Marvell's 88SE91xx and 88SE92xx, and HighPoint's and Plextor's products with these chips.
	usesFunction1 = anyOf(byRange(0x1b4b, []idRange{{0x9100, 0x92ff}}), ByID(0x1103, 0x0642, 0x0645), ByID(0x1c28, 0x0122))
	// hidesExpress matches bridges from PCI Express to PCI that lack the PCI Express capability.
	hidesExpress = anyOf(ByID(vendorASMedia, 0x1080), ByID(0x10e3, 0x8113), ByID(0x1283, 0x8892, 0x8893), ByID(vendorIntel, 0x244e))
)

// usesDevice1 matches Adaptec's 3405 and 3805, whose DMA comes from a hidden device 1 on their bus.
func usesDevice1(d *Device) bool {
	const adaptec = 0x9005
	return ByID(adaptec, 0x0285)(d) && d.SubVendor == adaptec && (d.SubProduct == 0x02bb || d.SubProduct == 0x02bc)
}

// Resets.
var (
	// brokenFLR matches functions that offer FLR, but then hang, or hang the machine.
	brokenFLR = anyOf(ByID(vendorAMD, 0x1487, 0x148c, 0x149c, 0x1502, 0x17f0, 0x7901), ByID(vendorIntel, 0x1502, 0x1503), ByID(0x14c3, 0x0616, 0x7925))
	// brokenBusReset matches functions that do not survive a reset of their bus.
	brokenBusReset = anyOf(
		ByID(vendorASMedia, 0x1164), ByID(0x168c, 0x0030, 0x0032, 0x0033, 0x0034, 0x003c, 0x003e), ByID(0x17cb, 0x0308, 0x1103, 0x1107),
		byRange(0x10de, []idRange{{0x2340, 0x237f}}),
	)
	// slowFLR matches NVMe disks that never become ready if they are enabled within 250 ms after an FLR.
	slowFLR = anyOf(ByID(vendorIntel, 0x0953, 0x0a54), ByID(0x025e, 0xf1ac))
	// disableBeforeFLR matches Samsung's SM961 and PM961, which may vanish if their NVMe controller is enabled at an
	// FLR.
	disableBeforeFLR = ByID(0x144d, 0xa804)
	// activeDuringFLR matches Chelsio's T4, which hangs in an FLR unless it can finish its DMA and its messages.
	activeDuringFLR = byRange(vendorChelsio, []idRange{{0x4000, 0x4fff}})
)

// ignoresD3 matches AMD's graphics cards, which claim a reset in D3hot and keep their state.
func ignoresD3(d *Device) bool {
	return d.Vendor == vendorATI && d.Class>>8 == 0x0300 && len(d.Bridges) > 0
}

// Transactions.
var (
	// msiNeedsINTx matches Broadcom's 5714, 5715 and 5780, on which Interrupt Disable also stops MSI.
	msiNeedsINTx = ByID(vendorBroadcom, 0x1668, 0x1669, 0x166a, 0x166b, 0x1678, 0x1679)
	// slowRelaxedOrdering matches the root ports of Xeon E5 v3 and v4, which relaxed ordering slows down.
	slowRelaxedOrdering = byRange(vendorIntel, []idRange{{0x2f01, 0x2f0e}, {0x6f01, 0x6f0e}})
	// dropsAttributes matches Chelsio's T5, which does not copy the attributes of a request into its completion.
	dropsAttributes = byRange(vendorChelsio, []idRange{{0x5400, 0x54ff}})
)
