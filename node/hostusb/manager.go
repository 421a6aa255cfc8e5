package hostusb

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/drivers/usb/registry"
	"ringo/internal/usbdev"
	"ringo/internal/wait"
	"ringo/node/log"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
)

// retryInterval is how often a refusal is checked again, and whether an unplugged disk is still open.
const retryInterval = 10 * time.Second

// Bus is the machine's USB devices; see registry.Registry.
type Bus interface {
	Devices() []registry.Device
	Watch() *wait.Watch
	Claim(handle uint64) (usbdev.Device, error)
}

// Env holds the node's services that a Manager uses.
type Env struct {
	Bus   Bus
	Log   *log.Log
	Disks *hostdisk.Disks
	// DiskRefusal says why the node keeps one of its disks; "" if a VM may have it.
	DiskRefusal func(hostdisk.Disk) string
	// Changed is called when a device or a disk may have been added, removed or reassigned.
	Changed func()
}

// Manager is safe for concurrent use.
type Manager struct {
	env  Env
	work chan struct{}

	mu          sync.Mutex
	assignments []*Assignment       // oldest first
	disks       map[block.Disk]bool // of the bus; true: it has been put on the node's list
}

// New takes over the USB disks that the node has already.
func New(env Env) *Manager {
	m := &Manager{env: env, work: make(chan struct{}, 1), disks: map[block.Disk]bool{}}
	for _, d := range env.Bus.Devices() {
		for _, k := range m.listed(d.Disks) {
			m.disks[k.Disk] = true
		}
	}
	return m
}

// Run applies the changes of the bus and of the assignments until ctx ends.
func (m *Manager) Run(ctx context.Context) {
	defer m.env.Log.Recover("the assignment of USB devices")
	w := m.env.Bus.Watch()
	defer w.Close()
	for {
		m.UpdateDisks()
		m.assign()
		select {
		case <-w.C:
		case <-m.work:
		case <-time.After(retryInterval):
		case <-ctx.Done():
			return
		}
	}
}

func (m *Manager) wake() {
	select {
	case m.work <- struct{}{}:
	default:
	}
}

// ID formats a device's vendor and product ID as in ringo.yaml.
func ID(d *registry.Device) string { return bundle.FormatPCIID(d.Vendor, d.Product) }

// assign connects each empty socket to the first device that it selects and may have.
func (m *Manager) assign() {
	all := m.env.Bus.Devices()
	for _, s := range m.emptySockets(all) {
		why := "it is not plugged in"
		for _, d := range all {
			if s.selector.Matches(ID(&d), d.Port()) {
				if why = m.connect(s, d); why == "" {
					break
				}
			}
		}
		if why != "" && why != s.reported {
			m.env.Log.Warnf("VM %s: waits for the USB device %v: %s", s.assignment.vm, s.selector, why)
		}
		s.reported = why
	}
}

// emptySockets disconnects unplugged devices, and returns the sockets without one. Sockets that name a port come first,
// since the others have more choice.
func (m *Manager) emptySockets(present []registry.Device) []*socket {
	m.mu.Lock()
	defer m.mu.Unlock()
	var byPort, others []*socket
	for s := range m.sockets {
		if slices.ContainsFunc(present, s.has) {
			continue
		}
		s.disconnect()
		if s.selector.Port != "" {
			byPort = append(byPort, s)
		} else {
			others = append(others, s)
		}
	}
	return append(byPort, others...)
}

// sockets iterates over the sockets of all assignments. The caller holds mu.
func (m *Manager) sockets(yield func(*socket) bool) {
	for _, a := range m.assignments {
		for _, s := range a.sockets {
			if s != nil && !yield(s) {
				return
			}
		}
	}
}

// connect connects a device to a socket, or returns why it cannot. A device that is still starting is connected in a
// later pass.
func (m *Manager) connect(s *socket, d registry.Device) (why string) {
	if owner := m.Owner(d); owner != "" {
		return fmt.Sprintf("VM %s has it", owner)
	}
	if d.Starting || !m.knows(d.Disks) {
		return ""
	}
	if why := m.Refusal(d); why != "" {
		return why
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Contains(s.assignment.sockets[:], s) {
		return ""
	}
	err := m.env.Disks.RemoveUnused(func(k *hostdisk.Disk) bool { return slices.Contains(d.Disks, k.Disk) })
	if err == nil {
		s.device, err = m.env.Bus.Claim(d.Handle)
	}
	if err != nil {
		return err.Error()
	}
	s.about = d
	s.announce("connected")
	return ""
}

// Devices lists the machine's devices, hubs excepted.
func (m *Manager) Devices() []registry.Device { return m.env.Bus.Devices() }

// Owner returns the name of the VM that has a device, or "".
func (m *Manager) Owner(d registry.Device) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	for s := range m.sockets {
		if s.has(d) {
			return s.assignment.vm
		}
	}
	return ""
}

// Refusal says why a VM cannot have a device even if no other VM has it. It reads the device's disks, and
// takes the configuration's lock.
func (m *Manager) Refusal(d registry.Device) string {
	if d.Refusal != "" {
		return d.Refusal
	}
	for _, k := range m.listed(d.Disks) {
		if why := m.env.DiskRefusal(k); why != "" {
			return why
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, k := range d.Disks {
		if added, known := m.disks[k]; known && !added {
			return "it was unplugged while the node used it as a disk"
		}
	}
	return ""
}

// Obstacle returns a refusal if all devices that an entry selects are refused. An entry that selects none is fine: its
// device may be plugged in later.
func (m *Manager) Obstacle(a bundle.AssignedUSB) (obstacle string) {
	for _, d := range m.Devices() {
		if a.Matches(ID(&d), d.Port()) {
			why := m.Refusal(d)
			if why == "" {
				return ""
			}
			obstacle = fmt.Sprintf("%s cannot be assigned: %s", describe(d), why)
		}
	}
	return obstacle
}

func describe(d registry.Device) string {
	return fmt.Sprintf("the USB device %s %q at %s", ID(&d), d.Name, d.Port())
}
