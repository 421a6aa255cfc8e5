package catalog

import (
	"context"
	"errors"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup"
)

// Until a live restore ends, its backup has a part of a running VM's data. So no change of a target may cut it off.

// restoredFrom returns the VMs that a live restore fills from the named target, on all nodes that answer.
func (s *Manager) restoredFrom(ctx context.Context, name string) []v1.VM {
	all := s.Locator.List(ctx, s.Cluster.SystemUser())
	return slices.DeleteFunc(all, func(v v1.VM) bool { return v.Restore == nil || v.Restore.Target != name })
}

func errRestoring(v v1.VM, from string) error {
	return errcode.InUse.New("the VM "+v.Name+" is being restored from "+from, "wait for the end of the restore, or delete the VM with its disks")
}

// checkKeepsRestores fails if a target is to get a new URL, at which a live restore would not find its backup. The guest
// would take that for damage of its disk.
func (s *Manager) checkKeepsRestores(ctx context.Context, next *bundle.BackupTarget, open *Connection) error {
	if now := s.Node.Config.Bundle().BackupTarget(next.Name); now == nil || now.URL == next.URL {
		return nil
	}
	for _, v := range s.restoredFrom(ctx, next.Name) {
		_, err := open.Find(ctx, v.Restore.Backup)
		if errors.Is(err, backup.ErrNotFound) {
			return errRestoring(v, "the backup "+v.Restore.Backup+", which the new URL lacks")
		}
		if err != nil {
			return Explain(next.Name, err)
		}
	}
	return nil
}
