package power

import (
	"cmp"
	"context"

	"ringo/control/task"
	"ringo/control/users"
	"ringo/control/version"
	"ringo/internal/release"
)

// StartHibernate saves the memory of a VM to a pool, in a task that is done when the VM is off.
func (s *Manager) StartHibernate(u users.User, name string, pre version.Precondition) (*task.Task, error) {
	v, err := s.poweredOn(name, pre)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(s.Node.Level().Require(release.Level04, "hibernation"), s.Node.Snapshots.CheckHibernate(v)); err != nil {
		return nil, err
	}
	total := v.Definition().Memory
	return s.Tasks.OfVM(name).Start(u.Name, "hibernate VM "+name, total, func(ctx context.Context, t *task.Task) error {
		return s.turnOff(ctx, v, func() error {
			return s.VMs.Snapshots.Hibernate(ctx, u, v, s.VMs.Tags, func(done uint64) { t.Progress(done, max(done, total)) })
		})
	})
}

// DiscardSavedState makes the next start of a hibernated VM a boot.
func (s *Manager) DiscardSavedState(name string, pre version.Precondition) error {
	defer s.Locks.VM(name)()
	if _, err := s.VMs.FindChecked(name, pre); err != nil {
		return err
	}
	defer s.VMs.Events.Changed("volumes")
	return s.Node.Snapshots.Discard(name)
}
