package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/drivers/disks"
	"ringo/drivers/pci"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/storage/hostdisk"
)

// hotplug connects the slots and the drivers of disks to the node. It is a pci.SlotUser and a disks.Observer.
type hotplug struct {
	machine *hardware
	node    *node.Node
}

// watchDisks follows the disks that come and go. The node has given the others their names by now.
func (h *hardware) watchDisks(n *node.Node) {
	p := &hotplug{h, n}
	h.drives.Watch(p)
	for _, s := range h.slots {
		go s.Run(context.Background(), p)
	}
}

// isOwnDisk reports whether a device is a disk controller that the bundle leaves to Ringo's drivers.
func (h *hardware) isOwnDisk(d *pci.Device) bool {
	return h.drives.Drives(d) && len(unreserved([]*pci.Device{d}, bootSettings())) > 0
}

func hostDisk(d disks.Disk) hostdisk.Disk {
	return hostdisk.Disk{Name: d.Name, Driver: d.Driver, PCI: d.Device.Address.String(), Disk: d.Disk, Slot: d.Slot, Locate: d.Locate}
}

// Added implements disks.Observer.
func (p *hotplug) Added(d disks.Disk) { p.node.PlugDisk(hostDisk(d)) }

// Removed implements disks.Observer.
func (p *hotplug) Removed(d disks.Disk, why pci.Departure) {
	p.node.UnplugDisk(d.Disk, string(why), why == pci.Released)
}

// Infof implements pci.SlotUser.
func (p *hotplug) Infof(format string, args ...any) {
	p.machine.early.devicef(log.LevelInfo, format, args...)
}

// Warnf implements pci.SlotUser and disks.Observer.
func (p *hotplug) Warnf(format string, args ...any) {
	p.machine.early.devicef(log.LevelWarn, format, args...)
}

// Owns implements pci.SlotUser.
func (p *hotplug) Owns(functions []*pci.Device) bool {
	return p.machine.pci.Untouched(functions) && !slices.ContainsFunc(functions, p.machine.wasUnbound)
}

// Attach implements pci.SlotUser.
func (p *hotplug) Attach(s *pci.Slot, functions []*pci.Device) error {
	h := p.machine
	if !slices.ContainsFunc(functions, h.drives.Drives) {
		return fmt.Errorf("%v is no disk or disk controller with a native driver; restart the node to use it", functions[0])
	}
	own := p.node.Config.Node()
	for _, d := range functions {
		if own.PCIFor(d.Address.String(), d.Vendor, d.Product).Reserves() {
			return fmt.Errorf("node.pci reserves %v; restart the node to use it", d)
		}
		if h.confiner == nil {
			continue
		}
		if err := h.confiner.AddPlugged(d); err != nil {
			return fmt.Errorf("%v: %w", d, err)
		}
	}
	if err := h.pci.AddPlugged(functions); err != nil {
		return err
	}
	h.addDevices(functions)
	err := pci.Start(functions, h.drives.Table())
	if errors.Is(err, pci.ErrPartly) {
		p.Warnf("%v: %v", s, err)
		return nil
	}
	return err
}

// Detach implements pci.SlotUser.
func (p *hotplug) Detach(s *pci.Slot, functions []*pci.Device, why pci.Departure) bool {
	h := p.machine
	if !h.pci.RemovePlugged(functions) {
		return false
	}
	h.removeDevices(functions)
	for _, d := range functions {
		if err := h.drives.Stop(d, why); err != nil {
			p.Warnf("%v: its disks may not have written their caches: %v", s, err)
		}
	}
	return true
}

// presentDevices returns the PCI functions that the machine has now.
func (h *hardware) presentDevices() []*pci.Device {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.devices
}

func (h *hardware) addDevices(functions []*pci.Device) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.devices = slices.Concat(h.devices, functions)
}

func (h *hardware) removeDevices(functions []*pci.Device) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.devices = slices.DeleteFunc(slices.Clone(h.devices), func(d *pci.Device) bool { return slices.Contains(functions, d) })
}

func (h *hardware) wasUnbound(d *pci.Device) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Contains(h.unbound, d)
}
