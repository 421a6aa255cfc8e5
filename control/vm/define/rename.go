package define

import (
	"context"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/internal/vmid"
	"ringo/node/vm"
)

// StartRename starts a task that renames a VM. A VM with an ID is renamed at once, also while it runs.
func (s *Editor) StartRename(u users.User, name string, r v1.Rename, pre version.Precondition) (*task.Task, error) {
	to := r.Name
	now, err := s.VMText(name)
	if err == nil {
		err = pre.Check(now.Version)
	}
	if err == nil {
		_, err = s.planRename(name, []byte(now.Text), to)
	}
	if err != nil {
		return nil, err
	}
	ref, err := s.VMs.Resolve(name)
	if err != nil {
		return nil, err
	}
	var work task.Func
	if ref.ID == "" {
		work, err = s.planCopyingRename(u, name, r)
	} else {
		work = func(ctx context.Context, _ *task.Task) error { return s.rename(ctx, ref, to) }
		err = s.checkIdle(name)
	}
	if err != nil {
		return nil, err
	}
	subject := vmid.Ref{ID: ref.ID, Name: to}
	return s.Tasks.OfVM(subject.Selector()).Start(u.Name, "rename VM "+name+" to "+to, 0, func(ctx context.Context, t *task.Task) error {
		if err := work(ctx, t); err != nil {
			return err
		}
		s.renameInForwards(context.WithoutCancel(ctx), u, t, name, to)
		return nil
	})
}

// renameInForwards changes the port forwards to a renamed VM. They are text that users write, so they have no IDs.
func (s *Editor) renameInForwards(ctx context.Context, u users.User, t *task.Task, from, to string) {
	renamed, _ := s.Locator.Resolve(to)
	other, found := s.Locator.Resolve(from) // an inventory may lag behind
	networks, err := s.Definitions.RenameForwardTarget(ctx, u, from, to, found && !other.Is(renamed))
	var lines []string
	for _, network := range networks {
		lines = append(lines, "the port forwards of network "+network+" lead to "+to)
	}
	if err != nil {
		lines = append(lines, "warning: port forwards still lead to "+from+", so change them by hand: "+fault.Summary(err))
	}
	t.SetResult(lines...)
}

// checkIdle refuses the rename of a VM that another operation works on, or that only another node can check.
func (s *Editor) checkIdle(name string) error {
	if v, absent := s.Node.VMs.Find(name); absent == nil {
		return v.Busy()
	}
	return s.VMs.CheckNotElsewhere(name)
}

// rename renames a VM that has an ID. Whatever refers to the VM goes by that, so only its definition changes.
func (s *Editor) rename(ctx context.Context, ref vmid.Ref, to string) error {
	defer s.Events.Changed("volumes")
	defer s.Locks.VM(min(ref.Name, to))()
	defer s.Locks.VM(max(ref.Name, to))()
	if now, err := s.VMs.Resolve(ref.Selector()); err != nil {
		return err
	} else if now != ref {
		return errcode.Stale.New("the VM "+ref.Name+" was renamed to "+now.Name+" meanwhile", "look at it again")
	}
	if v, absent := s.Node.VMs.Find(ref.Name); absent == nil {
		end, err := v.BeginRename()
		if err != nil {
			return err
		}
		defer end()
	}
	known := s.VMs.HAVM(ref.Name)
	now, err := s.VMText(ref.Name)
	if err != nil {
		return err
	}
	text, err := s.planRename(ref.Name, []byte(now.Text), to)
	if err != nil {
		return err
	}
	if err := s.storeName(ctx, ref.Name, known, to, text); err != nil {
		return err
	}
	s.Scheduler.Wake()
	return nil
}

// storeName stores a VM's new name. known is the record of an HA VM, and text its definition with that name.
func (s *Editor) storeName(ctx context.Context, name string, known *state.VM, to string, text []byte) error {
	if known != nil {
		return s.Cluster.Commit(context.WithoutCancel(ctx), func(ctx context.Context, m *member.Member) error { return m.Rename(ctx, *known, to, text) })
	}
	v, err := s.Node.VMs.Find(name)
	if err != nil {
		return err
	}
	return s.Node.Editor.Rename(v, to)
}

// planCopyingRename returns the work that renames a VM without an ID, as release 0.4 does. That copies its snapshots,
// so the VM must be off, or hibernate meanwhile.
func (s *Editor) planCopyingRename(u users.User, name string, r v1.Rename) (task.Func, error) {
	switch {
	case !s.isOn(name):
		_, err := s.stoppedText(name, nil)
		return func(ctx context.Context, _ *task.Task) error { return s.renameByCopy(ctx, name, r.Name) }, err
	case !r.Hibernate:
		return nil, errcode.Conflict.Suggest("the VM "+name+" is on", remedy.ShutDownToRename)
	}
	return s.Power.WhileHibernated(u, name, func(ctx context.Context) (string, error) {
		if err := s.renameByCopy(ctx, name, r.Name); err != nil {
			return name, err
		}
		return r.Name, nil
	})
}

// renameByCopy renames a VM that is off and has no ID.
func (s *Editor) renameByCopy(ctx context.Context, name, to string) error {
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
	err = s.Node.Snapshots.Rename(ctx, name, to, func() error { return s.storeName(ctx, name, known, to, text) })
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
	identity, err := s.Node.VMs.Identity(name)
	if err != nil {
		return nil, err
	}
	if len(identity.Renamed(name, to).Former()) > vmid.MaxFormerNames {
		return nil, fault.Field("name", "the VM has had %d other names, and cannot remember more; take one of those", vmid.MaxFormerNames)
	}
	return s.Node.VMs.Renamed(text, to)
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
