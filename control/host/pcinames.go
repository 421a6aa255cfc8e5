package host

import "cmp"

// The vendors and devices that servers commonly have. The whole list of PCI IDs would add a megabyte to the image.
var (
	pciVendors = map[uint16]string{
		0x1000: "Broadcom (LSI)", 0x1002: "AMD", 0x1022: "AMD", 0x1028: "Dell", 0x102b: "Matrox", 0x103c: "HP", 0x1077: "QLogic",
		0x10de: "NVIDIA", 0x10df: "Emulex", 0x10ec: "Realtek", 0x1137: "Cisco", 0x1234: "QEMU", 0x1344: "Micron", 0x1425: "Chelsio",
		0x144d: "Samsung", 0x14e4: "Broadcom", 0x1590: "HPE", 0x15ad: "VMware", 0x15b3: "Mellanox", 0x15b7: "SanDisk", 0x1924: "Solarflare",
		0x1a03: "ASPEED", 0x1af4: "virtio", 0x1b21: "ASMedia", 0x1b36: "QEMU", 0x1b4b: "Marvell", 0x1c5c: "SK hynix", 0x1d6a: "Aquantia",
		0x1e0f: "Kioxia", 0x8086: "Intel", 0x9005: "Adaptec",
	}
	pciProducts = map[[2]uint16]string{
		{0x8086, 0x100e}: "82540EM", {0x8086, 0x10d3}: "82574L", {0x8086, 0x10c9}: "82576", {0x8086, 0x10fb}: "82599ES", {0x8086, 0x1521}: "I350",
		{0x8086, 0x1528}: "X540", {0x8086, 0x1533}: "I210", {0x8086, 0x1539}: "I211", {0x8086, 0x1563}: "X550", {0x8086, 0x1572}: "X710",
		{0x8086, 0x1583}: "XL710", {0x8086, 0x158b}: "XXV710", {0x8086, 0x1592}: "E810-C", {0x8086, 0x159b}: "E810-XXV",
		{0x8086, 0x15f3}: "I225-V", {0x8086, 0x125c}: "I226-V",
		{0x14e4, 0x1657}: "BCM5719", {0x14e4, 0x165f}: "BCM5720", {0x14e4, 0x16d7}: "BCM57414", {0x14e4, 0x16d8}: "BCM57416",
		{0x15b3, 0x1013}: "ConnectX-4", {0x15b3, 0x1015}: "ConnectX-4 Lx", {0x15b3, 0x1017}: "ConnectX-5", {0x15b3, 0x101b}: "ConnectX-6",
		{0x15b3, 0x101d}: "ConnectX-6 Dx", {0x10ec, 0x8168}: "RTL8111/8168", {0x10ec, 0x8125}: "RTL8125",
		{0x1000, 0x0072}: "SAS2008", {0x1000, 0x0097}: "SAS3008", {0x1000, 0x005d}: "MegaRAID SAS-3 3108",
	}
)

// pciProduct names a device by its vendor and its model, or else its class. It is empty for an unknown vendor.
func pciProduct(vendor, product uint16, class string) string {
	if pciVendors[vendor] == "" {
		return ""
	}
	return pciVendors[vendor] + " " + cmp.Or(pciProducts[[2]uint16{vendor, product}], class+" device")
}
