package hostusb

import (
	"slices"

	"ringo/drivers/usb/registry"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
)

// DiskDriver is the driver's name in the node's list of disks.
const DiskDriver = "usb-storage"

// UpdateDisks adds new USB disks to the node's list, and removes unplugged ones. An unplugged disk that is open stays
// listed, and its requests fail. If it is plugged in again it may have been changed elsewhere, so it is added only
// after its user has closed the old one. The node calls UpdateDisks once at its start, before Run.
func (m *Manager) UpdateDisks() {
	m.mu.Lock()
	defer m.mu.Unlock()
	all := m.env.Bus.Devices()
	var lost []block.Info
	for k := range m.disks {
		if slices.ContainsFunc(all, func(d registry.Device) bool { return slices.Contains(d.Disks, k) }) {
			continue
		}
		was := m.listed([]block.Disk{k})
		if m.env.Disks.RemoveUnused(func(o *hostdisk.Disk) bool { return o.Disk == k }) != nil {
			lost = append(lost, k.Info())
			continue
		}
		delete(m.disks, k)
		if len(was) > 0 {
			m.env.Log.Infof("disk %s: unplugged", was[0].Name)
			m.env.Changed()
		}
	}
	for _, d := range all {
		for _, k := range d.Disks {
			m.addDisk(d, k, lost)
		}
	}
}

func (m *Manager) addDisk(d registry.Device, k block.Disk, lost []block.Info) {
	i := k.Info()
	switch added, known := m.disks[k]; {
	case added || len(m.listed([]block.Disk{k})) > 0:
	case slices.ContainsFunc(lost, func(o block.Info) bool { return o.Model == i.Model && o.Serial == i.Serial && o.Size == i.Size }):
		m.disks[k] = false
		if !known {
			m.env.Log.Warnf("%s was unplugged while its disk was in use; stop its VM, or restart the node, to use it again", describe(d))
		}
		return
	default:
		name := m.env.Disks.Add(hostdisk.Disk{Driver: DiskDriver, PCI: d.Controller, Disk: k})
		m.env.Log.Infof("disk %s: %q, serial number %q, %d MiB, driver %s", name, i.Model, i.Serial, i.Size>>20, DiskDriver)
		m.env.Changed()
	}
	m.disks[k] = true
}

// knows reports whether UpdateDisks has seen all these disks. Until then Refusal cannot check them.
func (m *Manager) knows(disks []block.Disk) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !slices.ContainsFunc(disks, func(k block.Disk) bool {
		_, known := m.disks[k]
		return !known
	})
}

// listed returns which of some disks are on the node's list.
func (m *Manager) listed(disks []block.Disk) []hostdisk.Disk {
	return slices.DeleteFunc(slices.Clone(m.env.Disks.List()), func(k hostdisk.Disk) bool { return !slices.Contains(disks, k.Disk) })
}

// DiskNames returns the names of a device's disks on the node's list.
func (m *Manager) DiskNames(d registry.Device) (names []string) {
	for _, k := range m.listed(d.Disks) {
		names = append(names, k.Name)
	}
	return names
}
