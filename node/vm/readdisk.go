package vm

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/node/storage"
	"ringo/storage/block"
)

// OpenReadOnly opens a disk of a definition as the guest sees it. The VM must be kept stopped by
// Hold, or must only read that disk.
func (s *Backends) OpenReadOnly(v *bundle.VM, i int) (block.Disk, error) {
	d := v.Disks[i]
	if !IsOn(s.vm.machine().State()) {
		d.ReadOnly = true
		h, err := s.openDisk(s.env.Config.Bundle(), v, &d, false)
		if err != nil {
			return nil, err
		}
		return h, nil
	}
	open, now := s.Disk(i), s.vm.Definition().Disks
	if !d.ReadOnly || open == nil || i >= len(now) || now[i] != d {
		return nil, fmt.Errorf("VM %s: %w", v.Name, ErrRunning)
	}
	return block.NewHandle(open, true, nil), nil
}

// OpenImage opens the qcow2 image on a snapshot of a disk for reading. Both are closed together.
func (s *Backends) OpenImage(d bundle.Disk, on block.Disk) (block.Disk, error) {
	d.ReadOnly = true
	h, err := storage.OpenQcow2(s.env.Config.Bundle(), &d, on, s.vm.heap)
	if err != nil {
		return nil, err
	}
	return h, nil
}
