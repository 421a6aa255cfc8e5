package vm

import (
	"slices"

	"ringo/api/bundle"
)

// The methods of this file change the backends of a powered-on VM. Their caller holds op.

// plug opens the backend of a device of a definition, and hot-adds it. After an error nothing is open.
func (s *Backends) plug(d *bundle.VM, c device) error {
	if c.list == "nics" {
		nic, err := s.nicBackend(d, c.index, false)
		if err != nil {
			return err
		}
		return s.vm.machine().PlugNIC(c.index, nic)
	}
	disk, err := s.openDisk(s.env.Config.Bundle(), d, &d.Disks[c.index], false)
	if err != nil {
		return err
	}
	backend, l, record := s.diskBackend(d, c.index, disk)
	if err := s.vm.machine().PlugDisk(c.index, backend); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.disks, s.limiters[c.place()] = slices.Insert(s.disks, c.index, disk), l
	s.errors[c.place()] = record
	return nil
}

// unplug removes a device that the guest has released, and closes its backend.
func (s *Backends) unplug(c device) error {
	if err := s.vm.machine().Unplug(c.place()); err != nil || c.list == "nics" {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.disks = slices.Delete(s.disks, c.index, c.index+1)
	delete(s.limiters, c.place())
	delete(s.errors, c.place())
	return nil
}

// setLimits changes the I/O limits of the disk in a place.
func (s *Backends) setLimits(place int, d *bundle.Disk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.limiters[place].SetLimits(limitsOf(d))
}
