package power

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/hv"
	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/node/vm"
)

// resumeTimeout limits the wait for a VM to load its saved state.
const resumeTimeout = 30 * time.Minute

// StartHibernate starts a task that saves a VM's memory to a pool. The task ends when the VM is off.
func (s *Manager) StartHibernate(u users.User, name string, pre version.Precondition) (*task.Task, error) {
	v, err := s.planHibernate(name, pre)
	if err != nil {
		return nil, err
	}
	return s.Tasks.OfVM(name).Start(u.Name, "hibernate VM "+name, v.Definition().Memory, func(ctx context.Context, t *task.Task) error {
		return s.hibernate(ctx, t, u, v)
	})
}

func (s *Manager) planHibernate(name string, pre version.Precondition) (*vm.VM, error) {
	v, err := s.poweredOn(name, pre)
	if err != nil {
		return nil, err
	}
	return v, cmp.Or(s.Node.Level().Require(release.Level04, "hibernation"), s.Node.Hibernation.CheckHibernate(v))
}

func (s *Manager) hibernate(ctx context.Context, t *task.Task, u users.User, v *vm.VM) error {
	total := v.Definition().Memory
	return s.turnOff(ctx, v, func() error {
		return s.VMs.Snapshots.Hibernate(ctx, u, v, s.VMs.Tags, func(done uint64) { t.Progress(done, max(done, total)) })
	})
}

// WhileHibernated returns a task function that hibernates a running VM, calls change, and resumes the VM even if
// change fails. change returns the VM's name, which it may have changed.
func (s *Manager) WhileHibernated(u users.User, name string, change func(context.Context) (string, error)) (func(context.Context, *task.Task) error, error) {
	v, err := s.planHibernate(name, nil)
	if err != nil {
		return nil, err
	}
	if v.Status().State == hv.StatePaused {
		return nil, errcode.Conflict.New("the VM "+name+" is paused, and would run afterwards", "resume it first")
	}
	return func(ctx context.Context, t *task.Task) error {
		if err := s.hibernate(ctx, t, u, v); err != nil {
			return err
		}
		name, err := change(ctx)
		if failed := s.resume(context.WithoutCancel(ctx), u, name); failed != nil {
			err = errors.Join(err, fmt.Errorf("the VM %s has not resumed: %w", name, failed))
		}
		return err
	}, nil
}

// resume starts a hibernated VM, and waits until it runs on some node.
func (s *Manager) resume(ctx context.Context, u users.User, name string) error {
	if _, err := s.Act(ctx, u, name, v1.ActionStart, nil); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	for s.Node.VMs.IsHibernated(name) {
		if !wait.Sleep(ctx, 50*time.Millisecond) {
			return errcode.Timeout.New(fmt.Sprintf("it still has its saved state after %v", resumeTimeout), "look at its state")
		}
	}
	return nil
}

// DiscardSavedState deletes a hibernated VM's saved state, so that its next start boots it.
func (s *Manager) DiscardSavedState(name string, pre version.Precondition) error {
	defer s.Locks.VM(name)()
	if _, err := s.VMs.Lookup(name, pre); err != nil {
		return err
	}
	defer s.VMs.Events.Changed("volumes")
	return s.Node.Hibernation.Discard(name)
}
