package pci

// Isolation of functions from each other (PCI Express Base Specification 5.0, section 6.12 "Access
// Control Services (ACS)"). Without ACS, a switch or a device may pass a request from one function to
// another, and the IOMMU never sees it.

const (
	acsCap     = 4 // Linux: PCI_ACS_CAP
	acsControl = 6 // Linux: PCI_ACS_CTRL
	// acsNeeded validates the source of requests, and sends them and their completions upstream.
	acsNeeded = 0x1d // Linux: PCI_ACS_SV | PCI_ACS_RR | PCI_ACS_CR | PCI_ACS_UF
	// acsBlock refuses requests that claim to be translated already.
	acsBlock = 1 << 1 // Linux: PCI_ACS_TB

	wideACSControl = 8 // Linux: none

	atsControl = 6       // Linux: PCI_ATS_CTRL
	atsEnable  = 1 << 15 // Linux: PCI_ATS_CTRL_ENABLE
)

// EnableACS turns ACS on in the function and the bridges above it, as far as they have it.
func (d *Device) EnableACS() {
	d.enableACS()
	for _, b := range d.Bridges {
		d.bridge(b).enableACS()
	}
}

func (d *Device) enableACS() {
	c := d.ExtendedCapability(extACS)
	if c == 0 {
		d.isolatePCHPort()
		return
	}
	on := d.acsEnabled(c) | d.Config.Load16(c+acsCap)&(acsNeeded|acsBlock)
	if wideACS(d) {
		d.Config.Store32(c+wideACSControl, uint32(on))
	} else {
		d.Config.Store16(c+acsControl, on)
	}
}

// acsEnabled reads the control register of the ACS capability at c.
func (d *Device) acsEnabled(c uint32) uint16 {
	if wideACS(d) {
		return uint16(d.Config.Load32(c + wideACSControl))
	}
	return d.Config.Load16(c + acsControl)
}

// ForbidBypass keeps the function from bypassing the processors' caches, and the IOMMU's translation.
func (d *Device) ForbidBypass() {
	if c := d.Capability(CapExpress); c != 0 {
		d.Config.Store16(c+expressDevCtl, d.Config.Load16(c+expressDevCtl)&^devCtlNoSnoop)
	}
	if c := d.ExtendedCapability(extATS); c != 0 {
		d.Config.Store16(c+atsControl, d.Config.Load16(c+atsControl)&^atsEnable)
	}
}

// hasACS reports whether all that is needed of ACS is on. What a function does not offer of it, it has
// no use for.
func (d *Device) hasACS() bool {
	c := d.ExtendedCapability(extACS)
	if c == 0 {
		return d.isIsolatedPCHPort()
	}
	offered := d.Config.Load16(c+acsCap) & acsNeeded
	return d.acsEnabled(c)&offered == offered
}

// isolates reports whether a function passes nothing sideways: to its sibling functions, or, as a
// port, to its neighbors.
func (d *Device) isolates(m Machine) bool {
	switch kind, express := d.expressType(); {
	case noPeerTraffic(d) && d.HasFLR(): // without FLR the functions share their reset
		return true
	case !express, kind == typeToPCI, kind == typeFromPCI:
		return false
	case kind == typeRootPort, kind == typeDownstream:
		return d.hasACS()
	case kind == typeIntegrated && d.Vendor == vendorIntel: // as the VT-d specification demands
		return true
	}
	return d.hasACS() || !isMultifunction(m, d.Address)
}

func isMultifunction(m Machine, a Address) bool {
	a.Function = 0
	return m.Config(a).Load8(regHeader)&headerMulti != 0
}

// isolationKey names the part of the hierarchy whose functions can reach each other.
type isolationKey struct {
	Address
	wholeSlot, wholeBus bool
}

// top returns the key of the function, or of the highest bridge below which nothing is isolated.
func (d *Device) top() isolationKey {
	top := d
	for _, b := range d.Bridges {
		if bridge := d.bridge(b); !bridge.isolates(d.m) {
			top = bridge
			break
		}
	}
	if !top.isolates(d.m) && isMultifunction(d.m, top.Address) {
		return isolationKey{Address{Segment: top.Segment, Bus: top.Bus, Device: top.Device}, true, false}
	}
	return isolationKey{Address: top.Address}
}

// switchOf returns the key of the switch whose downstream port b is.
func switchOf(b Bridge) isolationKey {
	return isolationKey{Segment: b.Segment, Bus: b.Bus, wholeBus: true}
}

// leakingSwitches finds the switches that have a device on a port without ACS. Such a device can reach all other ports.
func leakingSwitches(devices []*Device) map[isolationKey]bool {
	leaking := map[isolationKey]bool{}
	for _, d := range devices {
		for _, b := range d.Bridges {
			port := d.bridge(b)
			if kind, _ := port.expressType(); kind == typeDownstream && !port.hasACS() {
				leaking[switchOf(b)] = true
			}
		}
	}
	return leaking
}

// Groups returns the number of each device's isolation group, counted from 0. Devices are in one group
// if they can reach each other without the IOMMU, or if it cannot tell their requests apart.
func Groups(devices []*Device) []int {
	parent := make([]int, len(devices))
	root := func(i int) int {
		for parent[i] != i {
			i = parent[i]
		}
		return i
	}
	firstWith, leaking := map[isolationKey]int{}, leakingSwitches(devices)
	for i, d := range devices {
		parent[i] = i
		keys := []isolationKey{d.top()}
		for _, b := range d.Bridges {
			if k := switchOf(b); leaking[k] {
				keys = append(keys, k)
			}
		}
		for _, r := range d.Requesters() {
			keys = append(keys, isolationKey{Address: AddressOf(d.Segment, r)})
		}
		for _, k := range keys {
			if first, known := firstWith[k]; known {
				a, b := root(first), root(i)
				parent[max(a, b)] = min(a, b)
			} else {
				firstWith[k] = i
			}
		}
	}
	numbers, next := make([]int, len(devices)), 0
	for i := range devices {
		if r := root(i); r != i {
			numbers[i] = numbers[r]
		} else {
			numbers[i], next = next, next+1
		}
	}
	return numbers
}
