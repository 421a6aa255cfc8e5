package passthrough

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/drivers/pci"
	"ringo/internal/passthrough"
)

// IOMMU confines devices. It is an iommu.System.
type IOMMU interface {
	Covers(*pci.Device) bool
	AddVF(*pci.Device) error
	Reserved(*pci.Device) []passthrough.Range
	Attach([]*pci.Device, []passthrough.Extent, []passthrough.Range) (detach func() error, err error)
}

// Config describes the machine.
type Config struct {
	// Devices are all functions. Those that Ringo drives have their drivers by the first call of a
	// method, or are marked by SetDriver.
	Devices []*pci.Device
	// IOMMU is nil if there is none, and NoIOMMU then says what to do about that.
	IOMMU   IOMMU
	NoIOMMU string
	// Vectors is how many interrupts all VMs may have together, driver VMs aside.
	Vectors int
}

// Host implements passthrough.Host.
type Host struct {
	cfg     Config
	vectors atomic.Int64 // in use, of Config.Vectors

	mu      sync.Mutex // over the fields below, and the devices that have no owner
	devices []*device
	groups  int // how many there are
	owners  map[int]string
}

var _ passthrough.Host = (*Host)(nil)

// device is a function, with what does not change of it.
type device struct {
	*pci.Device
	group    int
	reset    passthrough.ResetMethod
	messages bool      // it has MSI or MSI-X
	bus      []*device // all that a reset of its bus reaches, if that is its method
	family   *family   // of a physical function that has virtual ones
	virtual  *virtual  // of a virtual function

	// These are set at its first claim, before any guest has changed it.
	state *pci.State
	bars  [6]pci.BAR
	regs  [6]window

	claimed  bool
	guests   bool  // the last claim was for a VM other than a driver VM
	assigned bool  // a VM has had it since the node started
	broken   error // why it cannot be used until the node restarts
}

// New reads the devices' groups and reset methods. No driver runs yet.
func New(c Config) *Host {
	h := &Host{cfg: c, owners: map[int]string{}}
	sorted := slices.SortedFunc(slices.Values(c.Devices), byAddress)
	pci.PrepareSRIOV(sorted)
	for i, group := range pci.Groups(sorted) {
		d := sorted[i]
		h.groups = max(h.groups, group+1)
		h.devices = append(h.devices, &device{Device: d, group: group, messages: d.Capability(pci.CapMSI)|d.Capability(pci.CapMSIX) != 0})
	}
	for _, d := range h.devices {
		h.chooseReset(d)
	}
	return h
}

func byAddress(a, b *pci.Device) int {
	return cmp.Or(cmp.Compare(a.Segment, b.Segment), cmp.Compare(a.Requester(), b.Requester()))
}

// find returns the device at an address, or nil. Host.mu is held.
func (h *Host) find(address string) *device {
	if i := slices.IndexFunc(h.devices, func(d *device) bool { return d.Address.String() == address }); i >= 0 {
		return h.devices[i]
	}
	return nil
}

func (h *Host) chooseReset(d *device) {
	switch {
	case d.HasFLR():
		d.reset = passthrough.ResetFLR
	case d.ResetsInD3():
		d.reset = passthrough.ResetD3
	default:
		d.reset = passthrough.ResetNone
		if d.bus = h.ownBus(d); d.bus != nil {
			d.reset = passthrough.ResetBus
		}
	}
}

// ownBus returns the functions behind the bridge above d, if all are on its bus and in its group.
func (h *Host) ownBus(d *device) (bus []*device) {
	if len(d.Bridges) == 0 {
		return nil
	}
	for _, other := range h.devices {
		if !slices.Contains(other.Bridges, d.Bridges[len(d.Bridges)-1]) {
			continue
		}
		if other.group != d.group || other.Bus != d.Bus || !other.SurvivesBusReset() {
			return nil
		}
		bus = append(bus, other)
	}
	return bus
}

// Devices implements passthrough.Host.
func (h *Host) Devices() []passthrough.Device {
	h.mu.Lock()
	defer h.mu.Unlock()
	all := make([]passthrough.Device, len(h.devices))
	for i, d := range h.devices {
		all[i] = passthrough.Device{
			Address: d.Address.String(), Vendor: d.Vendor, Product: d.Product, Class: d.Class, Group: d.group, Reset: d.reset,
			Driver: d.nativeDriver(), Owner: h.owners[d.group], Refusal: h.refusal(d, false), DriverVMRefusal: h.refusal(d, true),
		}
		if hostUse(d) != "" { // the host still uses it, beside a driver VM
			all[i].Owner = ""
		}
		if d.SRIOV != nil {
			all[i].MaxVFs = d.SRIOV.Total()
		}
		if d.family != nil {
			all[i].VFs = len(d.family.vfs)
		}
		if d.virtual != nil {
			all[i].PF = d.PF.Address.String()
			all[i].Remark, _ = d.virtual.describe()
		}
	}
	return all
}

func (d *device) nativeDriver() string {
	if d.claimed {
		return ""
	}
	return d.Driver()
}

// Claim implements passthrough.Host.
func (h *Host) Claim(c passthrough.Claim) (passthrough.Assignment, error) {
	a, err := h.take(c)
	if err != nil {
		return nil, err
	}
	if err := a.open(); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	return a, nil
}

// take makes the groups the owner's, or none of them.
func (h *Host) take(c passthrough.Claim) (*assignment, error) {
	if len(c.Requests) > passthrough.MaxFunctions {
		return nil, fmt.Errorf("%d PCI functions: %w: a VM has at most %d", len(c.Requests), passthrough.ErrRefused, passthrough.MaxFunctions)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	a := &assignment{host: h, driverVM: c.DriverVM}
	for _, r := range c.Requests {
		d, why := h.free(r, c.DriverVM)
		if why == "" && a.has(d) {
			why = "it is named twice"
		}
		if why != "" {
			return nil, fmt.Errorf("PCI device %s: %w: %s", r.Address, passthrough.ErrRefused, why)
		}
		a.functions = append(a.functions, &function{device: d, a: a, request: r})
	}
	for _, f := range a.functions {
		h.owners[f.group], f.claimed = c.Owner, true
		f.guests, f.assigned = !c.DriverVM, true
		f.SetDriver("of " + c.Owner)
	}
	return a, nil
}

// free returns the requested device, or why it cannot be had now.
func (h *Host) free(r passthrough.Request, driverVM bool) (*device, string) {
	d := h.find(r.Address)
	if d == nil {
		return nil, "this machine has none at that address"
	}
	owner, taken := h.owners[d.group]
	switch why := h.refusal(d, driverVM); {
	case why != "":
		return nil, why
	case taken && d.claimed:
		return nil, owner + " has it"
	case taken:
		return nil, owner + " has another device of its isolation group"
	case d.reset == passthrough.ResetNone && !r.NoReset:
		return nil, "it has no reset, so it would keep the data of its last owner; give it a slot of its own, or accept that with reset: none"
	}
	return d, ""
}

// release ends an assignment's ownership. broken, if not nil, keeps its devices from further use.
func (h *Host) release(a *assignment, broken error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range a.functions {
		delete(h.owners, f.group)
		f.claimed, f.broken = false, broken
		f.SetDriver("")
	}
}

// members returns the devices in the IOMMU groups of an assignment. For a driver VM it omits the devices that are
// separable from the assigned functions.
func (h *Host) members(a *assignment) (all []*device) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, d := range h.devices {
		if slices.ContainsFunc(a.functions, func(f *function) bool { return f.group == d.group && (!a.driverVM || f.inseparable(d)) }) {
			all = append(all, d)
		}
	}
	return all
}
