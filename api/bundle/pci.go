package bundle

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringo/internal/lazyregexp"
)

// PCIDevice is an entry of node.pci: a PCI function of the machine, and what it is for.
type PCIDevice struct {
	Name    string
	Address string // such as 0000:03:00.1
	ID      string // vendor and product, such as 8086:10fb; "": not checked
	Use     PCIUse
	VFs     int // virtual functions of SR-IOV
	// Of its driver VM; 0: the default.
	Memory uint64
	VCPUs  int
}

// PCIUse is who may have a PCI device.
type PCIUse string

// Uses of a PCI device. Ringo's own drivers take only those with UseNode.
const (
	UseVM       PCIUse = "vm"
	UseDriverVM PCIUse = "driver-vm"
	UseNone     PCIUse = "none"
	UseNode     PCIUse = "node" // Ringo's own driver, or else a driver VM, as without an entry
)

// AssignedPCI is an entry of a VM's pci.
type AssignedPCI struct {
	Device  string // a name of node.pci
	NoReset bool   // the device is not reset between owners
	Trusted bool   // the guest may write the vendor's registers of configuration space
}

// Limits of the schema.
const (
	MaxPCIDevices     = 256 // in node.pci
	MaxAssignedPCI    = 8   // of a VM
	MaxVFs            = 256 // of a device
	MinDriverVMMemory = 256 << 20
)

// FormatPCIID formats a vendor and a product ID for PCIDevice.ID.
func FormatPCIID(vendor, product uint16) string { return fmt.Sprintf("%04x:%04x", vendor, product) }

// PCINamed returns the entry of node.pci with a name, or nil.
func (n Node) PCINamed(name string) *PCIDevice {
	return n.findPCI(func(d PCIDevice) bool { return d.Name == name })
}

// PCIFor returns the entry of node.pci for a function of the machine, or nil. An entry with another
// ID is for a card that has been moved or replaced, and does not apply.
func (n Node) PCIFor(address string, vendor, product uint16) *PCIDevice {
	id := FormatPCIID(vendor, product)
	return n.findPCI(func(d PCIDevice) bool { return d.Address == address && cmp.Or(d.ID, id) == id })
}

// Reserves reports whether the entry keeps Ringo's own drivers away from its
// device. d may be nil.
func (d *PCIDevice) Reserves() bool { return d != nil && d.Use != UseNode }

func (n Node) findPCI(is func(PCIDevice) bool) *PCIDevice {
	if i := slices.IndexFunc(n.PCI, is); i >= 0 {
		return &n.PCI[i]
	}
	return nil
}

var pciDeviceKeys = []key[PCIDevice]{
	// The name by which VMs refer to it. Required.
	{"name", func(f field, d *PCIDevice) { d.Name = f.word(63) }},
	// The PCI address. Required.
	{"address", func(f field, d *PCIDevice) { d.Address = f.pciAddress() }},
	// The card's vendor and device ID. The entry is ignored if another card is
	// at that address. Default: not checked.
	{"id", func(f field, d *PCIDevice) { d.ID = f.pciID() }},
	// Who uses the device. With `node`, the node's usual driver runs it.
	// Default: `vm`; `node` with `vfs`.
	{"use", func(f field, d *PCIDevice) { d.Use = choice(f, UseVM, UseDriverVM, UseNone, UseNode) }},
	// Its virtual functions, from the node's next start on. Default: 0.
	{"vfs", func(f field, d *PCIDevice) { d.VFs = f.integer(0, MaxVFs) }},
	// RAM of its driver VM. Default: `512M`.
	{"memory", func(f field, d *PCIDevice) { d.Memory = f.size(MinDriverVMMemory, MaxMemory, MemoryStep) }},
	// vCPUs of its driver VM. Default: up to 2.
	{"vcpus", func(f field, d *PCIDevice) { d.VCPUs = f.integer(1, MaxVCPUs) }},
}

var assignedPCIKeys = table[AssignedPCI]{
	// One of `node.pci` with `use: vm`. Required.
	// API: a name of node.pci
	{name: "device", read: func(f field, a *AssignedPCI) { a.Device = f.word(63) }},
	// With `none` the device is not reset, and keeps the state that its last
	// owner left. Default: `auto`.
	// API: none: it keeps what its last owner has left in it
	{name: "reset", read: func(f field, a *AssignedPCI) { a.NoReset = choice(f, "auto", "none") == "none" }},
	// The guest may write the vendor's registers in configuration space, which can hang the node. Default: `false`.
	{name: "trusted", read: func(f field, a *AssignedPCI) { a.Trusted = f.boolean() }},
}

var (
	pciAddressForm = lazyregexp.New(`^(?:([0-9a-f]{4}):)?([0-9a-f]{2}):([01][0-9a-f])\.([0-7])$`)
	pciIDForm      = lazyregexp.New(`^\[?([0-9a-f]{4}:[0-9a-f]{4})\]?$`)
)

// ParsePCIAddress returns the full form of an address as lspci prints it, with or without a segment.
func ParsePCIAddress(s string) (address string, ok bool) {
	m := pciAddressForm.FindStringSubmatch(strings.ToLower(s))
	if m == nil {
		return "", false
	}
	return fmt.Sprintf("%s:%s:%s.%s", cmp.Or(m[1], "0000"), m[2], m[3], m[4]), true
}

func (f field) pciAddress() string {
	const what = "a PCI address such as 0000:03:00.1 or 03:00.1"
	s, given := f.scalar(what)
	address, ok := ParsePCIAddress(s)
	if given && !ok {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return address
}

func (f field) pciID() string {
	const what = "the IDs of the vendor and the product, such as 8086:10fb"
	s, given := f.scalar(what)
	if m := pciIDForm.FindStringSubmatch(strings.ToLower(s)); m != nil {
		return m[1]
	}
	if given {
		f.problem(ErrValue, "found %s, expected %s", quote(s), what)
	}
	return ""
}

// pciDevices reads node.pci; names and addresses are unique.
func (f field) pciDevices() []PCIDevice {
	first := map[string]int{} // line of the entry that has the address
	check := func(e field, d *PCIDevice, lines map[string]int) {
		if line := first[d.Address]; line != 0 && d.Address != "" {
			e.badKey(lines, "address", "line %d has the address %s too", line, d.Address)
		} else {
			first[d.Address] = e.node.Line
		}
		switch {
		case lines["vfs"] != 0 && lines["use"] == 0:
			d.Use = UseNode
		case d.VFs != 0 && d.Use != UseNode && d.Use != UseDriverVM:
			e.badKey(lines, "vfs", "a device with virtual functions stays with the node; its use is %s or %s, not %s", UseNode, UseDriverVM, d.Use)
		}
		for _, key := range []string{"memory", "vcpus"} {
			if lines[key] != 0 && d.Use != UseDriverVM {
				e.badKey(lines, key, "it is for a driver VM; add use: %s, or leave it out", UseDriverVM)
			}
		}
	}
	return unique(f, MaxPCIDevices, pciDeviceKeys, PCIDevice{Use: UseVM}, []string{"name", "address"}, func(d *PCIDevice) string { return d.Name }, check)
}

// assignedPCI reads a VM's pci.
func (f field) assignedPCI() []AssignedPCI {
	return unique(f, MaxAssignedPCI, assignedPCIKeys, AssignedPCI{}, []string{"device"}, func(a *AssignedPCI) string { return a.Device }, nil)
}

// checkPCI finds the keys of a VM that its PCI devices rule out.
func (v *VM) checkPCI(complain func(key string, err error, format string, args ...any)) {
	if len(v.PCI) == 0 {
		return
	}
	const pinned = "a VM with an assigned PCI device cannot have %s: the device needs all of its RAM in place; leave the key out"
	if v.MinMemory() < v.Memory {
		complain("memory-min", ErrValue, pinned, "dynamic memory or a balloon")
	}
	if v.MaxMemory() > v.Memory {
		complain("memory-max", ErrValue, pinned, "hot-added memory")
	}
	disks := v.slotsOfDisks()
	if v.CloudInit != nil {
		disks++
	}
	if disks+len(v.PCI) > MaxDisks {
		complain("pci", ErrTooMuch, "%d disks and %d PCI devices, which share %d slots", disks, len(v.PCI), MaxDisks)
	}
}

// joinPCI checks that node.pci has a VM's devices for VMs.
func (v *VM) joinPCI(n Node, complain func(key string, err error, format string, args ...any)) {
	for _, a := range v.PCI {
		switch d := n.PCINamed(a.Device); {
		case a.Device == "":
		case d == nil:
			complain("pci", ErrValue, "node.pci has no device %s", quote(a.Device))
		case d.Use != UseVM:
			complain("pci", ErrValue, "node.pci gives %s the use %s, not %s", d.Name, d.Use, UseVM)
		}
	}
}
