package define

import (
	"context"
	"slices"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/backup/schedule"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/event"
	"ringo/control/fault"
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
	v, err := s.VMs.LookupStored(name, nil)
	if err != nil {
		return v1.Settings{}, err
	}
	return v1.Settings{Text: string(v.Text), Version: v.Version}, nil
}

// CreateVM defines a VM on this node. Obstacles are only warnings, as they always were for this request.
func (s *Editor) CreateVM(text []byte) (v1.VM, error) {
	return s.withWarnings(s.define(change{text: text, force: true, storeRefuses: true}))
}

// ChangeVM replaces a VM's definition. Obstacles are only warnings, as they always were for this request.
func (s *Editor) ChangeVM(ctx context.Context, name string, text []byte, pre version.Precondition) (v1.VM, error) {
	defer s.Locks.VM(name)()
	last, err := s.VMs.LookupStored(name, pre)
	if err != nil {
		return v1.VM{}, err
	}
	return s.withWarnings(s.save(ctx, change{name: name, text: text, last: last, force: true, storeRefuses: true}))
}

// withWarnings describes a VM that has just been saved.
func (s *Editor) withWarnings(saved v1.Defined, err error) (v1.VM, error) {
	if err != nil {
		return v1.VM{}, err
	}
	x, err := s.VMs.Find(saved.Name)
	for _, p := range slices.Concat(saved.Warnings, saved.Cautions) {
		x.Warnings = append(x.Warnings, p.Field+": "+p.Message)
	}
	return x, err
}

// DeleteVM deletes a stopped VM. Its volumes stay. One with a TPM needs discardTPM.
func (s *Editor) DeleteVM(ctx context.Context, name string, discardTPM bool, pre version.Precondition) error {
	defer s.Locks.VM(name)()
	if err := s.Node.VMs.CheckDeletable(name, "delete it"); err != nil {
		return err
	}
	v, err := s.VMs.LookupStored(name, pre)
	if err != nil {
		return err
	}
	if err := checkNoTPM(v, discardTPM); err != nil {
		return err
	}
	if err := s.deleteVM(ctx, v); err != nil {
		return err
	}
	s.removeForwards(ctx, v)
	return nil
}

// Remove deletes a stopped VM that the node itself created, even if it has a TPM.
func (s *Editor) Remove(ctx context.Context, name string) error {
	defer s.Locks.VM(name)()
	v, err := s.VMs.LookupStored(name, nil)
	if err != nil {
		return err
	}
	return s.deleteVM(ctx, v)
}

func (s *Editor) deleteVM(ctx context.Context, v *vms.Stored) error {
	identity, _ := s.Node.VMs.Identity(v.Name) // the deletion reports a missing VM
	taken, shared := s.Node.VMs.TakenBy(identity.ID()) != "", s.sharesSnapshots(v)
	if err := v.Store.Delete(ctx); err != nil {
		return err
	}
	if !shared {
		s.Node.Snapshots.DeleteBackups(v.Name, identity)
	}
	if !taken { // else the records of its snapshots and backup jobs are the other copy's
		s.Snapshots.Forget(v.Name, identity)
		s.Scheduler.Forget(vmid.Ref{ID: identity.ID(), Name: v.Name}.Key())
	}
	return nil
}

// removeForwards removes the port forwards to a deleted VM, which would otherwise lead to the next VM of its name.
func (s *Editor) removeForwards(ctx context.Context, deleted *vms.Stored) {
	if deleted.ID == "" { // below level 0.5 a VM is its name
		return
	}
	other, found := s.Locator.Resolve(deleted.Name)
	hasNamesake := found && string(other.ID) != deleted.ID
	networks, err := s.Definitions.RenameForwardTarget(context.WithoutCancel(ctx), s.Cluster.SystemUser(), deleted.Name, "", hasNamesake)
	for _, network := range networks {
		s.Node.Log.Infof("VM %s: the port forwards of network %s to it are removed", deleted.Name, network)
	}
	if err != nil {
		s.Node.Log.Warnf("VM %s: port forwards still lead to its name, so remove them by hand: %s", deleted.Name, fault.Summary(err))
	}
}

// lookupStopped returns a VM that is off and in no other operation.
func (s *Editor) lookupStopped(name string, pre version.Precondition) (*vms.Stored, error) {
	v, err := s.VMs.LookupStored(name, pre)
	if err != nil {
		return nil, err
	}
	return v, checkStopped(v)
}

func checkStopped(v *vms.Stored) error {
	switch {
	case v.IsOn():
		return errcode.Conflict.New("the VM "+v.Name+" is on", "shut it down first")
	case v.Here != nil:
		return v.Here.Busy()
	}
	return nil
}
