package define

import (
	"cmp"
	"context"
	"errors"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control/backup/schedule"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/event"
	"ringo/control/node/host"
	"ringo/control/snapshots"
	"ringo/control/task"
	"ringo/control/version"
	"ringo/control/vm/ha"
	"ringo/control/vm/locate"
	"ringo/control/vm/power"
	"ringo/control/vm/vms"
	"ringo/control/volume"
	"ringo/internal/vmid"
	"ringo/node"
	"ringo/node/store"
	"ringo/node/vm"
)

// Editor changes the definitions of VMs. A local VM's definition is in ringo.yaml, and an HA VM's is in the
// cluster's state.
type Editor struct {
	Node      *node.Node
	Cluster   *peers.Cluster
	Locks     *version.Locks
	Events    *event.Feed
	Tasks     *task.Manager
	Volumes   *volume.Manager
	Snapshots *snapshots.Manager
	Scheduler *schedule.Scheduler
	VMs       *vms.Manager
	Locator   *locate.Locator
	Host      *host.Host
	Power     *power.Manager
	HA        *ha.Manager
	Fetches   *volume.Fetches

	Definitions *configuration.Definitions
}

// VMText returns a VM's latest definition as YAML.
func (s *Editor) VMText(name string) (v1.Settings, error) {
	known := s.VMs.HAVM(name)
	x, err := s.VMs.Find(name)
	if err != nil {
		return v1.Settings{}, err
	}
	if known != nil {
		return v1.Settings{Text: known.Definition, Version: x.Version}, nil
	}
	text, _, err := s.Node.VMs.Text(name)
	return v1.Settings{Text: string(text), Version: x.Version}, err
}

// CreateVM defines a VM on this node.
func (s *Editor) CreateVM(name string, text []byte) (v1.VM, error) {
	if err := s.CheckNameFree(name); err != nil {
		return v1.VM{}, err
	}
	if d, err := s.parseAs(name, text); err == nil { // Define reports what is wrong
		if err := s.checkNewVM(d); err != nil {
			return v1.VM{}, err
		}
		if text, err = withTPM(text, d.vm, nil); err != nil {
			return v1.VM{}, err
		}
	}
	if err := s.Node.Editor.Define(name, text, ""); err != nil {
		return v1.VM{}, err
	}
	return s.VMs.Find(name)
}

// ChangeVM replaces a VM's definition. For an HA VM, the change is one entry in the cluster's log, and is refused
// after a concurrent change.
func (s *Editor) ChangeVM(ctx context.Context, name string, text []byte, pre version.Precondition) (v1.VM, error) {
	defer s.Locks.VM(name)()
	if d, err := s.parseAs(name, text); err == nil { // if parsing fails, changeVM reports the error
		if err := s.checkNewVM(d); err != nil {
			return v1.VM{}, err
		}
	}
	return s.changeVM(ctx, name, text, pre)
}

func (s *Editor) changeVM(ctx context.Context, name string, text []byte, pre version.Precondition) (v1.VM, error) {
	return s.storeVM(ctx, name, text, pre, vm.CheckKeepsDisks)
}

// storeVM replaces a VM's definition, provided that check accepts the change
// from the stored definition. It then waits for the resulting hotplug
// operations.
func (s *Editor) storeVM(ctx context.Context, name string, text []byte, pre version.Precondition, check func(was, is *bundle.VM) error) (v1.VM, error) {
	known := s.VMs.HAVM(name)
	last, err := s.VMs.FindChecked(name, pre)
	if err != nil {
		return v1.VM{}, err
	}
	d, err := s.parseAs(name, text)
	if was := s.Node.VMs.Stored(name); err == nil && was != nil {
		err = check(was, d.vm)
	}
	if err == nil && d.vm.Template != last.Latest().Template {
		err = s.prepareConversion(d.vm)
	}
	if err != nil {
		return v1.VM{}, err
	}
	text = d.Text
	if known == nil {
		err = s.Node.Editor.Define(name, text, store.Any)
	} else if text, err = s.Node.Editor.WithMACs(name, []byte(known.Definition), text); err == nil {
		ctx, cancel := context.WithTimeout(ctx, peers.CommitTimeout)
		defer cancel()
		known.Definition = string(text)
		err = s.Cluster.Member.Define(ctx, *known)
	}
	if err != nil {
		return v1.VM{}, d.locate(err)
	}
	if v, err := s.Node.VMs.Find(name); err == nil {
		s.Node.VMs.AwaitHotplug(ctx, v)
	}
	return s.VMs.Find(name)
}

// DeleteVM deletes a stopped VM. Its volumes stay. One with a TPM needs discardTPM.
func (s *Editor) DeleteVM(ctx context.Context, name string, discardTPM bool, pre version.Precondition) error {
	defer s.Locks.VM(name)()
	if err := cmp.Or(s.Node.VMs.CheckDeletable(name, "delete it"), s.checkNoTPM(name, discardTPM)); err != nil {
		return err
	}
	return s.deleteVM(ctx, name, pre)
}

// Remove deletes a stopped VM that the node itself created, even if it has a TPM.
func (s *Editor) Remove(ctx context.Context, name string) error {
	defer s.Locks.VM(name)()
	return s.deleteVM(ctx, name, nil)
}

func (s *Editor) deleteVM(ctx context.Context, name string, pre version.Precondition) (err error) {
	identity, _ := s.Node.VMs.Identity(name) // the deletion reports a missing VM
	defer func() {
		if err == nil {
			s.Node.Snapshots.DeleteBackups(name, identity)
			s.Scheduler.Forget(vmid.Ref{ID: identity.ID(), Name: name}.Key())
		}
	}()
	known := s.VMs.HAVM(name)
	if x, err := s.VMs.Unassigned(name); err == nil && known != nil {
		if err := pre.Check(x.Version); err != nil {
			return err
		}
		return s.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error { return m.Delete(ctx, name, known.Version) })
	}
	if _, err := s.VMs.Checked(name, pre); err != nil {
		return err
	}
	err = s.Node.Editor.Delete(name, store.Any)
	if errors.Is(err, vm.ErrHA) { // its usual advice is to unprotect the VM, which a deletion does not need
		return errcode.Conflict.New("the HA VM "+name+" is not stopped", "stop it first")
	}
	return err
}
