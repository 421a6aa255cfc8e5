package nodetest

import (
	"context"
	"slices"
	"sync"

	"ringo/drivers/usb/registry"
	"ringo/internal/usbdev"
	"ringo/internal/wait"
	"ringo/storage/block"
)

// USB is a hostusb.Bus with one controller at 0000:00:14.0. Its devices stall all transfers.
type USB struct {
	wait.Signal
	mu      sync.Mutex
	devices []registry.Device
	handles uint64
}

// Plug adds a device.
func (b *USB) Plug(path string, id registry.Identity, disks ...block.Disk) {
	defer b.Notify()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.handles++
	id.Speed = usbdev.High
	d := registry.Device{Identity: id, Handle: b.handles, Controller: "0000:00:14.0", Path: path}
	for _, k := range disks {
		d.Disks = append(d.Disks, &struct{ block.Disk }{k}) // a new one for each enumeration
	}
	b.devices = append(b.devices, d)
}

// Unplug removes a device.
func (b *USB) Unplug(path string) { b.remove(func(d registry.Device) bool { return d.Path == path }) }

func (b *USB) remove(is func(registry.Device) bool) (found bool) {
	defer b.Notify()
	b.mu.Lock()
	defer b.mu.Unlock()
	found = slices.ContainsFunc(b.devices, is)
	b.devices = slices.DeleteFunc(b.devices, is)
	return found
}

// Devices implements hostusb.Bus.
func (b *USB) Devices() []registry.Device {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.devices)
}

// Claim implements hostusb.Bus.
func (b *USB) Claim(handle uint64) (usbdev.Device, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, d := range b.devices {
		if d.Handle == handle {
			b.devices[i].Disks = nil
			return &usbLease{b, d}, nil
		}
	}
	return nil, usbdev.ErrGone
}

type usbLease struct {
	bus    *USB
	device registry.Device
}

func (l *usbLease) Speed() usbdev.Speed { return l.device.Speed }
func (l *usbLease) Reset()              {}

func (l *usbLease) Control(context.Context, usbdev.Request, []byte) (int, error) {
	return 0, usbdev.ErrStall
}

func (l *usbLease) Transfer(context.Context, uint8, []byte) (int, error) { return 0, usbdev.ErrStall }

func (l *usbLease) Close() {
	if d := l.device; l.bus.remove(func(o registry.Device) bool { return o.Handle == d.Handle }) {
		l.bus.Plug(d.Path, d.Identity, d.Disks...)
	}
}
