package drivervm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/boot/driverpack"
	"ringo/hv"
	"ringo/internal/passthrough"
	"ringo/node/admission"
	"ringo/node/errdefs"
	"ringo/node/health"
	"ringo/node/log"
)

// Defaults of a driver VM.
const (
	defaultMemory = 512 << 20
	defaultVCPUs  = 2
	// functionMemory is added for each further PCI function. Fast NICs and storage adapters keep their firmware's
	// contexts in the host's memory, for each port. bnxt_en, for example, keeps contexts for 65,536 RDMA queue pairs.
	functionMemory = 192 << 20
)

// smallDrivers need only rings and buffers for a port.
var smallDrivers = []string{"tg3", "bnx2", "e1000e", "igb", "igc", "ixgbe", "r8169", "vmxnet3"}

func (v *VM) defaultMemory() uint64 {
	large := 0
	for _, d := range v.Devices {
		if !slices.Contains(smallDrivers, v.Pack.Driver(d.Vendor, d.Product)) {
			large++
		}
	}
	return defaultMemory + uint64(max(large-1, 0))*functionMemory
}

// namePrefix and the address of its first device name a driver VM.
const namePrefix = "driver-"

// startAttempts is how many runs of a VM the node's start waits for.
const startAttempts = 3

// Config is what driver VMs need of their node.
type Config struct {
	HV     *hv.Host
	PCI    passthrough.Host // may be nil
	Log    *log.Log
	Memory *admission.Controller
	// CPUs is the number of processors that run guests.
	CPUs int
	// Silence is how long a VM that is ready may miss its heartbeats; 0 is 2 s.
	Silence time.Duration
	// HostTime returns how long Ringo's own threads have run, on average over those processors. They
	// precede all guests, so that time is not a VM's silence. It may be nil.
	HostTime func() time.Duration
	// Services returns a VM's services besides its ports, before its first run. It may be nil.
	Services func(*VM) []Service
	// PortAdded is called after a port has appeared. It may be nil.
	PortAdded func()

	newGuest func(hv.Config) (guest, error) // replaces hv.New in tests
}

// Plan is what Start makes driver VMs from.
type Plan struct {
	// Pack is nil if the node has none; NoPack then says why, and what to do.
	Pack   *driverpack.Pack
	NoPack string
	// Choice returns the administrator's settings for a device. It may be nil.
	Choice func(passthrough.Device) Choice
	// StorageOnly leaves the groups without a storage controller to a later call.
	StorageOnly bool
}

// Choice is the settings of one device. Zero values are the defaults.
type Choice struct {
	Skip   bool // it gets no driver VM
	Memory uint64
	VCPUs  int
}

// kinds are the devices that get driver VMs, by base class and subclass (PCI Code and ID Assignment
// Specification 1.16, chapter 1).
var kinds = map[uint32]string{
	0x0100: "SCSI adapter", 0x0104: "RAID adapter", 0x0107: "SAS adapter", 0x0180: "disk adapter", 0x0c04: "Fibre Channel adapter",
	0x0200: "NIC", 0x0207: "NIC", 0x0280: "NIC",
}

// Drives reports whether devices of a PCI class get driver VMs.
func Drives(class uint32) bool { return kinds[class>>8] != "" }

func isNIC(d passthrough.Device) bool { return d.Class>>16 == 0x02 }

func describe(d passthrough.Device) string {
	return fmt.Sprintf("%s %s (%04x:%04x)", kinds[d.Class>>8], d.Address, d.Vendor, d.Product)
}

// Manager has the driver VMs of a node. Any goroutine may use it.
type Manager struct {
	cfg     Config
	planned map[string]bool // the addresses that Start has dealt with
	made    map[string]*VM  // by the address of their first device; they may not have started

	mu     sync.Mutex
	vms    []*VM
	unused []string // a sentence for each device that would need a driver VM and has none
}

// New returns a manager without VMs.
func New(c Config) *Manager {
	if c.newGuest == nil {
		c.newGuest = func(vm hv.Config) (guest, error) { return hv.New(c.HV, vm) }
	}
	if c.HostTime == nil {
		c.HostTime = func() time.Duration { return 0 }
	}
	c.Silence = cmp.Or(c.Silence, silenceLimit)
	return &Manager{cfg: c, planned: map[string]bool{}, made: map[string]*VM{}}
}

// Start starts a driver VM for each isolation group that needs one, and does not wait for them. Calls
// do not overlap, and each device is planned by the first that covers it.
func (m *Manager) Start(p Plan) {
	for _, v := range m.plan(p) {
		if err := v.start(); err != nil {
			for _, d := range v.Devices {
				m.leaveUnused(d, "its driver VM "+err.Error())
			}
			continue
		}
		m.mu.Lock()
		m.vms = append(slices.Clone(m.vms), v)
		slices.SortFunc(m.vms, func(a, b *VM) int { return cmp.Compare(a.Name, b.Name) })
		m.mu.Unlock()
	}
}

// candidates returns the devices that need a driver and are not planned yet.
func (m *Manager) candidates(storageOnly bool) []passthrough.Device {
	if m.cfg.PCI == nil {
		return nil
	}
	all := slices.DeleteFunc(m.cfg.PCI.Devices(), func(d passthrough.Device) bool {
		return !Drives(d.Class) || d.PF != "" || d.Driver != "" || m.planned[d.Address]
	})
	return slices.DeleteFunc(slices.Clone(all), func(d passthrough.Device) bool {
		return storageOnly && !slices.ContainsFunc(all, func(o passthrough.Device) bool { return o.Group == d.Group && !isNIC(o) })
	})
}

// plan returns the VMs for the host's devices.
func (m *Manager) plan(p Plan) (all []*VM) {
	c := &m.cfg
	for _, d := range m.candidates(p.StorageOnly) {
		m.planned[d.Address] = true
		var choice Choice
		if p.Choice != nil {
			choice = p.Choice(d)
		}
		i := slices.IndexFunc(all, func(v *VM) bool { return v.Devices[0].Group == d.Group })
		switch {
		case choice.Skip:
		case p.Pack != nil && p.Pack.Driver(d.Vendor, d.Product) == "":
			c.Log.Warnf("neither Ringo nor its driver pack has a driver for the %s", describe(d))
		case d.DriverVMRefusal != "":
			why := d.DriverVMRefusal
			if p.Pack == nil {
				why += "; and " + p.NoPack
			}
			m.leaveUnused(d, "it needs a driver VM, but "+why)
		case p.Pack == nil:
			m.leaveUnused(d, "it needs a driver VM, but "+p.NoPack)
		case c.HV.NoBackend != nil:
			m.leaveUnused(d, "it needs a driver VM, but VMs cannot run on this machine")
		case i < 0:
			v := m.vmAt(d.Address)
			v.Devices, v.Pack = []passthrough.Device{d}, p.Pack
			v.Memory, v.VCPUs = choice.Memory, choice.VCPUs
			all = append(all, v)
		case len(all[i].Devices) == passthrough.MaxFunctions:
			m.leaveUnused(d, fmt.Sprintf("a driver VM has at most %d functions", passthrough.MaxFunctions))
		default:
			v := all[i]
			v.Devices = append(v.Devices, d)
			v.Memory, v.VCPUs = max(v.Memory, choice.Memory), max(v.VCPUs, choice.VCPUs)
		}
	}
	for _, v := range all {
		v.Memory = cmp.Or(v.Memory, v.defaultMemory())
		v.VCPUs = cmp.Or(v.VCPUs, max(min(defaultVCPUs, c.CPUs), 1))
	}
	return all
}

// vmAt returns the VM whose first device has an address.
func (m *Manager) vmAt(address string) *VM {
	if m.made[address] == nil {
		m.made[address] = &VM{Name: namePrefix + address, cfg: &m.cfg}
	}
	return m.made[address]
}

func (m *Manager) leaveUnused(d passthrough.Device, why string) {
	text := fmt.Sprintf("the %s is not used: %s", describe(d), why)
	m.cfg.Log.Warnf("%s", text)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.unused = append(m.unused, text)
}

// VMs returns the driver VMs in the order of their PCI addresses.
func (m *Manager) VMs() []*VM {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.vms
}

// Ports returns the NIC ports that have appeared so far, in the order of their VMs.
func (m *Manager) Ports() (all []*Port) {
	for _, v := range m.VMs() {
		all = append(all, v.ports.list()...)
	}
	return all
}

// Ready reports whether all driver VMs are ready.
func (m *Manager) Ready() bool {
	return !slices.ContainsFunc(m.VMs(), func(v *VM) bool { return !v.Status().Ready })
}

// CheckPack returns an error if a pack has no driver for a device of a driver VM.
func (m *Manager) CheckPack(p *driverpack.Pack) error {
	for _, v := range m.VMs() {
		for _, d := range v.Devices {
			if p.Driver(d.Vendor, d.Product) == "" {
				return fmt.Errorf("the new driver pack has no driver for the %s, which is %w", describe(d), errdefs.ErrInUse)
			}
		}
	}
	return nil
}

// Starting returns the VMs whose devices are not all known yet. One that keeps failing is not among them.
func (m *Manager) Starting() []*VM {
	return slices.DeleteFunc(slices.Clone(m.VMs()), func(v *VM) bool { return v.settled() || v.Status().Failures >= startAttempts })
}

// Problems lists the devices that lack a driver VM, and the VMs that have failed and are not back.
func (m *Manager) Problems() (all []health.Problem) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, text := range m.unused {
		all = append(all, health.Warningf(health.DriverVM, "", "%s", text))
	}
	for _, v := range m.vms {
		if s := v.Status(); !s.Ready && s.Failure != nil {
			all = append(all, health.Criticalf(health.DriverVM, "vm "+v.Name, "the driver VM of the %s has failed: %v", describe(v.Devices[0]), s.Failure))
		}
	}
	return all
}

// Close shuts all driver VMs down, so that their controllers flush their caches. It returns when they
// are off, or when ctx ends.
func (m *Manager) Close(ctx context.Context) {
	var all sync.WaitGroup
	for _, v := range m.VMs() {
		all.Go(func() { v.close(ctx) })
	}
	all.Wait()
}
