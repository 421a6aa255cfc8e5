package exports

import (
	"context"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/volume/access"
	"ringo/storage/sparse"
)

// Read calls read with a disk of an export. Unlike downloads, any number of such calls run at once.
func (s *Manager) Read(vmName, id string, disk int, read func(access.Disk) error) error {
	return s.withDisk(vmName, id, disk, func(d access.Disk, _ sparse.Ranges) error { return read(d) })
}

// Extents lists the allocated or the changed ranges of an export's disk, from an offset on.
func (s *Manager) Extents(ctx context.Context, vmName, id string, disk int, kind string, from uint64) (list v1.Extents, err error) {
	err = s.withDisk(vmName, id, disk, func(d access.Disk, next sparse.Ranges) error {
		if kind == v1.ExtentsAllocated {
			next = d.NextData
		}
		if next == nil {
			return errcode.Conflict.Errorf("the changes of disk %d are not known, so all of it counts as changed", disk)
		}
		list, err = d.ListExtents(ctx, next, from)
		return err
	})
	return list, err
}

func (s *Manager) withDisk(vmName, id string, disk int, f func(d access.Disk, changes sparse.Ranges) error) error {
	e := s.byID(vmName, id)
	if e == nil || !e.gate.Enter() {
		return errExportEnded
	}
	defer e.gate.Leave()
	d, changes, err := e.OpenDisk(disk)
	if err != nil {
		return err
	}
	return f(access.Disk{Disk: d, Gate: e.gate, Heap: s.Heap, Ended: errExportEnded}, changes)
}
