package main

import (
	"errors"
	"slices"
	"sync"

	"ringo/api/bundle"
	"ringo/drivers/pci"
	"ringo/node"
	"ringo/node/hostusb"
)

var parsedBundle = sync.OnceValues(func() (*bundle.Bundle, error) { return bundle.Parse(openedBoot().Archive) })

// bootSettings returns the section node of the bundle, which is known before any driver starts.
func bootSettings() bundle.Node {
	if b, err := parsedBundle(); err == nil { // load reports the error
		return b.Node
	}
	return bundle.Node{}
}

// unreserved returns the devices that node.pci leaves to Ringo's own drivers.
func unreserved(devices []*pci.Device, settings bundle.Node) []*pci.Device {
	return slices.DeleteFunc(slices.Clone(devices), func(d *pci.Device) bool {
		return settings.PCIFor(d.Address.String(), d.Vendor, d.Product).Reserves()
	})
}

// markScreen keeps VMs from the graphics card on which Ringo draws: the one with the last BAR that begins
// at or below the framebuffer, or in text mode any VGA that answers at its ports.
func markScreen(devices []*pci.Device, framebuffer uint64) {
	const classDisplay, classVGA, regCommand, commandPorts = 0x03, 0x0300, 4, 1
	var holder *pci.Device
	var nearest uint64
	for _, d := range devices {
		if d.Class>>16 != classDisplay {
			continue
		}
		if framebuffer == 0 && d.Class>>8 == classVGA && d.Config.Load16(regCommand)&commandPorts != 0 {
			d.SetDriver(node.ScreenDriver)
		}
		for _, at := range d.MemoryAddresses() {
			if at <= framebuffer && at > nearest {
				holder, nearest = d, at
			}
		}
	}
	if holder != nil {
		holder.SetDriver(node.ScreenDriver)
	}
}

// unbind stops the driver of a device whose disks and NICs nobody uses.
func (h *hardware) unbind(address string) error {
	devices := h.presentDevices()
	i := slices.IndexFunc(devices, func(d *pci.Device) bool { return d.Address.String() == address })
	if i < 0 {
		return errors.New("it has just been unplugged")
	}
	device := devices[i]
	h.mu.Lock()
	h.unbound = append(slices.Clip(h.unbound), device)
	h.mu.Unlock()
	errs := []error{h.drives.Stop(device, "")}
	for _, d := range h.firstDisks() {
		if d.Device == device && d.Driver == hostusb.DiskDriver {
			errs = append(errs, d.Close())
		}
	}
	for _, c := range h.nics {
		if c.Device == device {
			errs = append(errs, c.Close())
		}
	}
	for _, b := range h.usb {
		if b.controller == device {
			b.stop()
			<-b.stopped
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	device.Disable()
	device.CloseInterrupts()
	device.SetDriver("")
	return nil
}
