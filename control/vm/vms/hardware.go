package vms

import (
	"context"
	"fmt"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/node/diskmove"
)

// ChangeMedium puts a medium into a CD drive of a VM, or empties it for the zero value.
func (l *Local) ChangeMedium(name string, drive int, medium bundle.CDROM) error {
	defer l.Locks.VM(name)()
	return l.Node.Editor.ChangeMedium(name, drive, medium)
}

// ChangeMedium changes the medium in a VM's CD drive, if the VM meets the precondition.
func (s *Manager) ChangeMedium(name string, drive int, medium v1.DefinedCDROM, pre version.Precondition) (v1.VM, error) {
	defer s.Locks.VM(name)()
	_, err := s.Lookup(name, pre)
	if err == nil {
		err = s.Node.Editor.ChangeMedium(name, drive, bundle.CDROM(medium))
	}
	if err != nil {
		return v1.VM{}, err
	}
	return s.Find(name)
}

// ResizeMemory asks the guest of a running VM to have so much RAM, by hot-add or unplugging.
func (l *Local) ResizeMemory(name string, size uint64) error {
	defer l.Locks.VM(name)()
	v, err := l.Node.VMs.Find(name)
	if err != nil {
		return err
	}
	return v.Memory().Resize(size)
}

// ResizeMemory changes the size of a VM's memory, if the VM meets the precondition.
func (s *Manager) ResizeMemory(name string, size uint64, pre version.Precondition) (v1.VM, error) {
	defer s.Locks.VM(name)()
	v, err := s.LookupHere(name, pre)
	if err == nil {
		err = v.Memory().Resize(size)
	}
	if err != nil {
		return v1.VM{}, err
	}
	return s.Find(name)
}

// MoveDisk moves a disk of a VM on this node to another backend, and waits for the end.
func (l *Local) MoveDisk(ctx context.Context, name string, disk int, to v1.DiskMove) error {
	m, err := l.planDiskMove(name, disk, to)
	if err != nil {
		return err
	}
	defer l.Events.Changed("volumes")
	return m.Run(ctx, func(_, _ uint64) {})
}

func (l *Local) planDiskMove(name string, disk int, to v1.DiskMove) (*diskmove.Move, error) {
	if min(len(to.Volume), 1)+min(len(to.SAN), 1)+min(len(to.Device), 1) != 1 {
		return nil, errcode.Invalid.New("the request does not name one destination", "give one of volume, san and device")
	}
	return l.Node.DiskMoves.Plan(name, disk, diskmove.Options(to))
}

// StartDiskMove starts a task that moves one of a VM's disks.
func (s *Manager) StartDiskMove(u users.User, name string, disk int, to v1.DiskMove, pre version.Precondition) (*task.Task, error) {
	defer s.Locks.VM(name)()
	if _, err := s.Lookup(name, pre); err != nil {
		return nil, err
	}
	m, err := s.planDiskMove(name, disk, to)
	if err != nil {
		return nil, err
	}
	return s.startMove(u, name, fmt.Sprintf("move disk %d of VM %s to %s", disk, name, m.To.Source()), m)
}

// StartStorageMove starts a task that moves all volumes of a VM to a pool.
func (s *Manager) StartStorageMove(u users.User, name string, to v1.StorageMove, pre version.Precondition) (*task.Task, error) {
	defer s.Locks.VM(name)()
	if _, err := s.Lookup(name, pre); err != nil {
		return nil, err
	}
	m, err := s.Node.DiskMoves.PlanAll(name, to.Pool, diskmove.Options{DeleteSource: to.DeleteSource, Decrypt: to.Decrypt})
	if err != nil {
		return nil, err
	}
	return s.startMove(u, name, fmt.Sprintf("move the storage of VM %s to pool %s", name, to.Pool), m)
}

// plannedMove is a diskmove.Move or a diskmove.StorageMove.
type plannedMove interface {
	Size() uint64
	Run(ctx context.Context, progress func(done, total uint64)) error
	Close()
}

func (s *Manager) startMove(u users.User, name, what string, m plannedMove) (*task.Task, error) {
	t, err := s.Tasks.OfVM(name).Start(u.Name, what, m.Size(), func(ctx context.Context, t *task.Task) error {
		defer s.Events.Changed("volumes")
		return m.Run(ctx, t.Progress)
	})
	if err != nil {
		m.Close()
	}
	return t, err
}
