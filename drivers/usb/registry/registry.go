package registry

import (
	"cmp"
	"errors"
	"slices"
	"sync"

	"ringo/drivers/usb"
	"ringo/drivers/usb/hid"
	"ringo/internal/usbdev"
	"ringo/internal/wait"
	"ringo/storage/block"
)

// Identity is what a device reports about itself. Its texts are not trusted.
type Identity struct {
	Vendor, Product uint16
	Name, Serial    string
	Speed           usbdev.Speed
	Refusal         string // why it cannot be leased
}

// Device is a device that is plugged in, other than a hub.
type Device struct {
	Identity
	// Handle changes when the device is plugged in again, or has returned from a lease.
	Handle uint64
	// Controller is a PCI address, and Path is usb.Device.Where.
	Controller, Path string
	// Starting says that the host's driver has not probed it yet.
	Starting bool
	Disks    []block.Disk // the disks that the host's driver has found on it
}

// Port names where the device is plugged in.
func (d *Device) Port() string { return d.Controller + "/" + d.Path }

// Registry is safe for concurrent use. Its zero value is empty.
type Registry struct {
	changed wait.Signal

	mu      sync.Mutex
	entries []*entry
	handles uint64
}

type entry struct {
	Device
	unplugged <-chan struct{}
	claimed   chan struct{} // closed when lease is set
	removed   chan struct{}
	lease     *lease
}

// Watch returns a watch that fires when the result of Devices may have changed.
func (r *Registry) Watch() *wait.Watch { return r.changed.Watch() }

// Devices lists the devices, sorted by port.
func (r *Registry) Devices() (all []Device) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		d := e.Device
		d.Starting = d.Starting || e.lease != nil && e.lease.isClosed()
		all = append(all, d)
	}
	slices.SortFunc(all, func(a, b Device) int { return cmp.Compare(a.Port(), b.Port()) })
	return all
}

// Claim takes a device from the host's driver, whose disks fail from now on. It does not block.
func (r *Registry) Claim(handle uint64) (usbdev.Device, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.find(func(e *entry) bool { return e.Handle == handle })
	switch {
	case e == nil:
		return nil, usb.ErrGone
	case e.Refusal != "":
		return nil, errors.New(e.Refusal)
	case e.lease != nil || e.Starting:
		return nil, errors.New("it is in use")
	}
	e.lease, e.Disks = newLease(e.Speed), nil
	close(e.claimed)
	return e.lease, nil
}

func (r *Registry) find(is func(*entry) bool) *entry {
	if i := slices.IndexFunc(r.entries, is); i >= 0 {
		return r.entries[i]
	}
	return nil
}

// Wrap returns a usb.Host that enters a controller's devices in the registry. Devices that are not leased go to the
// host's drivers in native. disks returns the disks that these drivers have found on a device.
func (r *Registry) Wrap(controller string, native usb.Host, disks func(*usb.Device) []block.Disk) usb.Host {
	h := native
	h.Problem = func(where string, err error) {
		r.remove(func(e *entry) bool { return e.Controller == controller && e.Path == where })
		native.Problem(where, err)
	}
	h.Drive = func(d *usb.Device) error {
		e, l := r.enter(controller, d)
		if l != nil {
			return l.serve(d)
		}
		ready := d.Ready
		d.Revoked, d.Ready = e.claimed, func() {
			r.started(e, disks(d))
			ready()
		}
		if err := native.Drive(d); err != nil {
			return err
		}
		d.Ready()
		select {
		case <-e.claimed:
			return usb.ErrReset
		case <-d.Unplugged:
			return nil
		}
	}
	return h
}

func identify(d *usb.Device) Identity {
	id := Identity{Vendor: d.Vendor, Product: d.Product, Name: d.Name(), Serial: d.Serial(), Speed: min(d.Speed(), usb.Super)}
	switch {
	case hid.Match(d):
		id.Refusal = "it is a keyboard of the node's console"
	case slices.ContainsFunc(d.Interfaces, func(f usb.Interface) bool { return slices.ContainsFunc(f.Endpoints, usb.Endpoint.IsIsochronous) }):
		id.Refusal = "it has isochronous endpoints, which are not supported; assign its USB controller as a PCI device"
	}
	return id
}

// enter registers a device after each enumeration. It returns the device's lease, if that lease continues.
func (r *Registry) enter(controller string, d *usb.Device) (*entry, *lease) {
	id := identify(d)
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.find(func(e *entry) bool { return e.unplugged == d.Unplugged })
	if e != nil && (e.lease == nil || e.Identity == id && !e.lease.isClosed()) {
		return e, e.lease
	}
	r.drop(e)
	r.handles++
	e = &entry{
		Identity: id, Handle: r.handles, Controller: controller, Path: d.Where, Starting: true,
		unplugged: d.Unplugged, claimed: make(chan struct{}), removed: make(chan struct{}),
	}
	r.entries = append(r.entries, e)
	go func() {
		select {
		case <-e.unplugged:
			r.remove(func(o *entry) bool { return o == e })
		case <-e.removed:
		}
	}()
	return e, nil
}

func (r *Registry) started(e *entry, disks []block.Disk) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if e.lease == nil {
		e.Starting, e.Disks = false, disks
		r.changed.Notify()
	}
}

func (r *Registry) remove(is func(*entry) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.drop(r.find(is))
}

// drop removes an entry, unless it is nil, and ends its lease. The caller holds mu.
func (r *Registry) drop(e *entry) {
	if e == nil {
		return
	}
	r.entries = slices.DeleteFunc(r.entries, func(o *entry) bool { return o == e })
	close(e.removed)
	if e.lease != nil {
		e.lease.Close()
	}
	r.changed.Notify()
}
