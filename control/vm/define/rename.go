package define

import (
	"context"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/node/vm"
)

// StartRename starts a task that renames a VM. It takes a task because the VM's snapshots must be rewritten.
func (s *Editor) StartRename(u users.User, name string, r v1.Rename, pre version.Precondition) (*task.Task, error) {
	to := r.Name
	work := func(ctx context.Context, _ *task.Task) error { return s.rename(ctx, name, to) }
	now, err := s.VMText(name)
	if err == nil {
		err = pre.Check(now.Version)
	}
	if err == nil {
		_, err = s.planRename(name, []byte(now.Text), to)
	}
	switch {
	case err != nil:
	case !s.isOn(name):
		_, err = s.stoppedText(name, nil)
	case !r.Hibernate:
		err = errcode.Conflict.Suggest("the VM "+name+" is on", remedy.ShutDownToRename)
	default:
		work, err = s.Power.WhileHibernated(u, name, func(ctx context.Context) (string, error) {
			if err := s.rename(ctx, name, to); err != nil {
				return name, err
			}
			return to, nil
		})
	}
	if err != nil {
		return nil, err
	}
	return s.Tasks.OfVM(to).Start(u.Name, "rename VM "+name+" to "+to, 0, work)
}

// rename renames a VM that is off.
func (s *Editor) rename(ctx context.Context, name, to string) error {
	defer s.Events.Changed("volumes")
	defer s.Locks.VM(min(name, to))()
	defer s.Locks.VM(max(name, to))()
	if s.VMs.HAVM(name) != nil { // a node that is cut off fails here, before anything changes
		if err := s.Node.HA.Confirm(ctx); err != nil {
			return err
		}
	}
	known := s.VMs.HAVM(name) // read this first, so that any later change makes the rename fail
	text, err := s.stoppedText(name, nil)
	if err == nil {
		text, err = s.planRename(name, text, to)
	}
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
}

// planRename returns the definition under the new name.
func (s *Editor) planRename(name string, text []byte, to string) ([]byte, error) {
	if !bundle.IsName(to) {
		return nil, fault.Field("name", "found %q, expected letters, digits, '.', '_' and '-', beginning with a letter or digit", to)
	}
	if err := s.CheckNameFree(to); err != nil {
		return nil, err
	}
	if err := s.Node.Snapshots.CheckRename(name, to); err != nil {
		return nil, err
	}
	return s.Node.VMs.Renamed(name, text, to)
}

// isOn reports whether a VM is on at this node, or is on or assigned to a node according to the cluster.
func (s *Editor) isOn(name string) bool {
	v, absent := s.Node.VMs.Find(name)
	known := s.VMs.HAVM(name)
	return absent == nil && vm.IsOn(v.Status().State) || known != nil && (known.On || known.Owner != "")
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
	if s.isOn(name) {
		return nil, errcode.Conflict.New("the VM "+name+" is on", "shut it down first")
	}
	if v, absent := s.Node.VMs.Find(name); absent == nil {
		err = v.Busy()
	}
	return []byte(now.Text), err
}
