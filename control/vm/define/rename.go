package define

import (
	"context"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/control/vm/vms"
	"ringo/internal/vmid"
)

// StartRename starts a task that renames a VM. A VM with an ID is renamed at once, also while it runs.
func (s *Editor) StartRename(u users.User, name string, r v1.Rename, pre version.Precondition) (*task.Task, error) {
	to := r.Name
	v, err := s.VMs.LookupStored(name, pre)
	if err == nil {
		_, err = s.planRename(name, v.Text, to)
	}
	if err != nil {
		return nil, err
	}
	ref := vmid.Ref{ID: vmid.ID(v.ID), Name: v.Name}
	var work task.Func
	if ref.ID == "" {
		work, err = s.planCopyingRename(u, v, r)
	} else {
		work = func(ctx context.Context, _ *task.Task) error { return s.rename(ctx, ref, to) }
		err = checkIdle(v)
	}
	if err != nil {
		return nil, err
	}
	subject := vmid.Ref{ID: ref.ID, Name: to}
	return s.Tasks.OfVM(subject.Selector()).Start(u.Name, "rename VM "+name+" to "+to, 0, func(ctx context.Context, t *task.Task) error {
		if err := work(ctx, t); err != nil {
			return err
		}
		if m := s.Cluster.Member; m != nil { // another node recovers the VM under the name in the inventory
			m.AwaitReport(ctx)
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
func checkIdle(v *vms.Stored) error {
	if v.Here != nil {
		return v.Here.Busy()
	}
	return v.CheckNotElsewhere()
}

// rename renames a VM that has an ID. Whatever refers to the VM goes by that, so only its definition changes.
func (s *Editor) rename(ctx context.Context, ref vmid.Ref, to string) error {
	defer s.Events.Changed("volumes")
	defer s.Locks.VM(min(ref.Name, to))()
	defer s.Locks.VM(max(ref.Name, to))()
	v, err := s.VMs.LookupStored(ref.Selector(), nil)
	if err != nil {
		return err
	}
	if v.Name != ref.Name {
		return errcode.Stale.New("the VM "+ref.Name+" was renamed to "+v.Name+" meanwhile", "look at it again")
	}
	if v.Here != nil {
		end, err := v.Here.BeginRename()
		if err != nil {
			return err
		}
		defer end()
	}
	text, err := s.planRename(ref.Name, v.Text, to)
	if err != nil {
		return err
	}
	if err := v.Store.Rename(ctx, to, text); err != nil {
		return err
	}
	s.Scheduler.Wake()
	return nil
}

// planCopyingRename returns the work that renames a VM without an ID, as release 0.4 does. That copies its snapshots,
// so the VM must be off, or hibernate meanwhile.
func (s *Editor) planCopyingRename(u users.User, v *vms.Stored, r v1.Rename) (task.Func, error) {
	name := v.Name
	switch {
	case !v.IsOn():
		return func(ctx context.Context, _ *task.Task) error { return s.renameByCopy(ctx, name, r.Name) }, checkStopped(v)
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
	v, err := s.VMs.LookupStored(name, nil)
	if err != nil {
		return err
	}
	if err := v.Store.Confirm(ctx); err != nil { // a node that is cut off fails here, before anything changes
		return err
	}
	if v, err = s.lookupStopped(name, nil); err != nil { // as confirmed; any later change makes the rename fail
		return err
	}
	text, err := s.planRename(name, v.Text, to)
	if err != nil {
		return err
	}
	err = s.Node.Snapshots.Rename(ctx, name, to, func() error { return v.Store.Rename(ctx, to, text) })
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
	if to == name {
		return nil, errcode.Exists.New("the VM "+name+" has that name already", "choose another name")
	}
	if err := s.Locator.CheckNameFree(context.Background(), to); err != nil {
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
