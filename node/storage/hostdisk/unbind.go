package hostdisk

import (
	"slices"

	"ringo/api/bundle"
	"ringo/internal/locked"
)

// UserOf names who has a part of a disk, open or in the settings b or among vms; "" if nobody has.
func (s *Disks) UserOf(name string, b *bundle.Bundle, vms []*bundle.VM) string {
	l, err := s.Find(name)
	if err != nil {
		return ""
	}
	isNamed := func(d *Disk) bool { return d.Name == name }
	user := locked.Get(&s.mu, func() string { return s.openedBy(isNamed) })
	switch {
	case user != "":
		return user
	case b.Node.State != "" && s.Overlaps(l, b.Node.State):
		return "node.state"
	case b.Node.Swap != nil && s.Overlaps(l, b.Node.Swap.Device):
		return "node.swap"
	case s.isBootDisk(l.disk):
		return BootUser
	}
	return s.idleUser(l, b.Pools, vms)
}

// openedBy names a user of some disks or of their partitions. mu is held.
func (s *Disks) openedBy(which func(*Disk) bool) string {
	for taken, by := range s.users {
		if slices.ContainsFunc(matchEnumerated(s.host, taken), func(l Location) bool { return which(l.disk) }) {
			return by
		}
	}
	return ""
}

// RemoveBehind forgets the disks of a PCI device, unless one is open. The caller closes them.
func (s *Disks) RemoveBehind(address string) error {
	return s.RemoveUnused(func(d *Disk) bool { return d.PCI == address })
}
