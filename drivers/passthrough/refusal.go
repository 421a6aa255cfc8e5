package passthrough

import (
	"fmt"
	"slices"
)

// refusal says why no VM can have a device, or returns "". Host.mu is held.
func (h *Host) refusal(d *device, driverVM bool) string {
	const classUSB = 0x0c03
	switch iommu := h.cfg.IOMMU; {
	case inChipSet(d) && d.nativeDriver() == "":
		return hostUse(d)
	case h.unconfined(d) != "":
		return h.unconfined(d)
	case d.virtual != nil && driverVM:
		return "it is a virtual function"
	case d.family != nil && !driverVM:
		return "it has virtual functions; set its vfs to 0, and restart the node"
	case !d.messages:
		return "it has neither MSI nor MSI-X"
	case !driverVM && d.Class>>8 != classUSB && len(iommu.Reserved(d.Device)) > 0:
		return "the firmware uses it through reserved memory (RMRR or IVMD); its setup may have a switch for that slot"
	}
	for _, other := range h.devices {
		switch use := hostUse(other); {
		case other.group != d.group:
		case other.broken != nil:
			return fmt.Sprintf("restart the node: %v", other.broken)
		case driverVM && !d.inseparable(other): // a driver VM serves the node, which would otherwise lack the card
		case use != "" && other != d:
			return fmt.Sprintf("%v is in its isolation group, and %s; try another slot", other.Address, use)
		case other.family != nil && !driverVM:
			return fmt.Sprintf("%v is in its isolation group, and has virtual functions", other.Address)
		}
	}
	if d.virtual != nil {
		_, why := d.virtual.describe()
		return why
	}
	return hostUse(d) // last, since node.pci can take it from its driver
}

// inseparable reports whether whoever gets d also controls another device of its group. That is so if d's reset reaches
// the other device, or if the IOMMU cannot tell the two apart.
func (d *device) inseparable(other *device) bool {
	theirs := other.Requesters()
	return slices.Contains(d.bus, other) || slices.ContainsFunc(d.Requesters(), func(r uint16) bool { return slices.Contains(theirs, r) })
}

// unconfined says why the IOMMU does not confine a device's DMA and interrupts, or returns "".
func (h *Host) unconfined(d *device) string {
	switch {
	case h.cfg.IOMMU == nil:
		return h.cfg.NoIOMMU
	case !h.cfg.IOMMU.Covers(d.Device):
		return "the firmware has put it behind no IOMMU"
	case !d.Remapped():
		return "its interrupts are not remapped, so a guest could raise the host's; enable interrupt remapping in the firmware's setup"
	}
	return ""
}

// hostUse says what the host needs a device for, or returns "".
func hostUse(d *device) string {
	if driver := d.nativeDriver(); driver != "" {
		return fmt.Sprintf("Ringo's driver %s uses it", driver)
	}
	if inChipSet(d) {
		return "it is a part of the chip set"
	}
	return ""
}

func inChipSet(d *device) bool {
	const memory, bridge, system, processor, smbus = 0x05, 0x06, 0x08, 0x0b, 0x0c05
	base := d.Class >> 16
	return base == memory || base == bridge || base == system || base == processor || d.Class>>8 == smbus
}
