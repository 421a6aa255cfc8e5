package inventory

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringo/drivers/pci"
	"ringo/internal/pcinames"
)

// Devices writes those on PCI with the names of their drivers, and the bridges in front of
// them. The registers are read as they are: a device may be at work.
func Devices(t *Text, all []*pci.Device) {
	var bridges []pci.Address
	names := Names(all)
	for _, d := range all {
		for _, b := range d.Bridges {
			bridges = append(bridges, b.Address)
		}
		driver := cmp.Or(d.Driver(), "none")
		t.Line(d.Address.String(), "%04x:%04x class %06x revision %02x of %04x:%04x, driver %s%s\n%s",
			d.Vendor, d.Product, d.Class, d.Revision, d.SubVendor, d.SubProduct, driver, registers(d), names[d.Address])
	}
	slices.SortFunc(bridges, func(a, b pci.Address) int { return strings.Compare(a.String(), b.String()) })
	for _, b := range slices.Compact(bridges) {
		t.Line(b.String(), "bridge")
	}
	if len(all) == 0 {
		t.Line("devices", "none")
	}
}

// Names returns the names of each device's vendor and product, as far as they are known.
func Names(all []*pci.Device) map[pci.Address]string {
	var ids []pcinames.ID
	for _, d := range all {
		ids = append(ids, pcinames.ID{Vendor: d.Vendor, Product: d.Product})
	}
	known, names := pcinames.Lookup(ids...), map[pci.Address]string{}
	for i, d := range all {
		names[d.Address] = known[ids[i]]
	}
	return names
}

// registers describes where the firmware has mapped a device's registers.
func registers(d *pci.Device) string {
	var s strings.Builder
	if d.Gone() {
		return ", does not answer any more"
	}
	for i := 0; i < 6; i++ {
		const ports, wide = 1, 4
		at := 0x10 + 4*uint32(i)
		v := uint64(d.Config.Load32(at))
		switch {
		case v == 0:
		case v&ports != 0:
			fmt.Fprintf(&s, ", %d: ports %x", i, v&^3)
		case v&wide != 0 && i < 5:
			fmt.Fprintf(&s, ", %d: %x", i, v&^15|uint64(d.Config.Load32(at+4))<<32)
			i++
		default:
			fmt.Fprintf(&s, ", %d: %x", i, v&^15)
		}
	}
	return s.String()
}
