package define

import (
	"context"

	"ringo/api/bundle"
	"ringo/cluster/member"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/users"
	"ringo/control/version"
	"ringo/node/vm"
)

// StartRename renames a stopped VM, in a task, since its snapshots are rewritten.
func (s *Editor) StartRename(u users.User, name, to string, pre version.Precondition) (*task.Task, error) {
	if _, err := s.planRename(name, to, pre); err != nil {
		return nil, err
	}
	return s.Tasks.OfVM(to).Start(u.Name, "rename VM "+name+" to "+to, 0, func(ctx context.Context, _ *task.Task) error {
		defer s.Events.Changed("volumes")
		defer s.Locks.VM(min(name, to))()
		defer s.Locks.VM(max(name, to))()
		if s.VMs.HAVM(name) != nil { // a node that is cut off stops here, with nothing changed
			if err := s.Node.HA.Confirm(ctx); err != nil {
				return err
			}
		}
		known := s.VMs.HAVM(name) // first, so that a later change makes the rename fail
		text, err := s.planRename(name, to, nil)
		if err != nil {
			return err
		}
		err = s.Node.Snapshots.Rename(ctx, name, to, func() error {
			if known != nil {
				return s.Cluster.Commit(context.WithoutCancel(ctx), func(ctx context.Context, m *member.Member) error { return m.Rename(ctx, *known, to, text) })
			}
			v, err := s.Node.VMs.Find(name)
			if err != nil {
				return err
			}
			return s.Node.Editor.Rename(v, to, text)
		})
		if err == nil {
			s.Scheduler.Forget(name)
			s.Snapshots.Renamed(name, to)
		}
		return err
	})
}

// planRename returns the definition under the new name.
func (s *Editor) planRename(name, to string, pre version.Precondition) ([]byte, error) {
	now, err := s.stoppedText(name, pre)
	if err != nil {
		return nil, err
	}
	if !bundle.IsName(to) {
		return nil, fault.Field("name", "found %q, expected letters, digits, '.', '_' and '-', beginning with a letter or digit", to)
	}
	if err := s.CheckNameFree(to); err != nil {
		return nil, err
	}
	if err := s.Node.Snapshots.CheckRename(name, to); err != nil {
		return nil, err
	}
	return s.Node.VMs.Renamed(name, now, to)
}

// stoppedText returns the definition of a VM that is off and in no other operation.
func (s *Editor) stoppedText(name string, pre version.Precondition) ([]byte, error) {
	now, err := s.VMText(name)
	if err == nil {
		err = pre.Check(now.Version)
	}
	if err != nil {
		return nil, err
	}
	v, absent := s.Node.VMs.Find(name)
	known := s.VMs.HAVM(name)
	if absent == nil && vm.IsOn(v.Status().State) || known != nil && (known.On || known.Owner != "") {
		return nil, fault.New(fault.Conflict, "the VM "+name+" is on", "shut it down first")
	}
	if absent == nil {
		err = v.Busy()
	}
	return []byte(now.Text), err
}
