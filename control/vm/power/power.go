package power

import (
	"context"

	v1 "ringo/api/v1"
	"ringo/control/backup/exports"
	"ringo/control/cluster/overview"
	"ringo/control/cluster/peers"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/control/vm/vms"
	"ringo/node"
	"ringo/node/vm"
)

// Manager applies power actions.
type Manager struct {
	Node     *node.Node
	Cluster  *peers.Cluster
	Locks    *version.Locks
	Tasks    *task.Manager
	VMs      *vms.Manager
	Exports  *exports.Manager
	Overview *overview.Collector
}

// Act applies one of v1's actions. The cluster starts and stops HA VMs.
func (s *Manager) Act(ctx context.Context, u users.User, name, action string, pre version.Precondition) (v1.VM, error) {
	defer s.Locks.VM(name)()
	v, err := s.Node.VMs.Find(name)
	if err != nil {
		return s.actUnassigned(ctx, u, name, action, pre)
	}
	if err := pre.Check(s.VMs.Describe(v).Version); err != nil {
		return v1.VM{}, err
	}
	if action == v1.ActionStart {
		s.Exports.Yield(name)
	}
	if v.IsHA() && action == v1.ActionStop {
		err = s.setRunning(ctx, u, name, false)
	} else {
		err = vms.Actions[action](v)
	}
	if err != nil {
		return v1.VM{}, err
	}
	return s.VMs.Describe(v), nil
}

// Boot starts a VM once from the boot target b.From. An HA VM starts on this
// node.
func (s *Manager) Boot(name string, b v1.Boot, pre version.Precondition) (v1.VM, error) {
	defer s.Locks.VM(name)()
	_, err := s.VMs.FindChecked(name, pre)
	if d := s.Node.VMs.Stored(name); err == nil && d != nil { // check before the cluster assigns the VM to this node
		_, err = vm.CheckBootOnce(d, b.From)
	}
	if err != nil {
		return v1.VM{}, err
	}
	s.Exports.Yield(name)
	v, unpin, err := s.Node.VMs.Pin(name)
	if err != nil {
		return v1.VM{}, err
	}
	defer unpin()
	if err := v.StartFrom(b.From); err != nil {
		return v1.VM{}, err
	}
	return s.VMs.Describe(v), nil
}

// actUnassigned applies a power action to an HA VM that is on no node. Only start and stop are possible.
func (s *Manager) actUnassigned(ctx context.Context, u users.User, name, action string, pre version.Precondition) (v1.VM, error) {
	x, err := s.VMs.Unassigned(name)
	if err == nil {
		err = pre.Check(x.Version)
	}
	switch {
	case err != nil:
		return v1.VM{}, err
	case action != v1.ActionStart && action != v1.ActionStop:
		return v1.VM{}, s.errNotOn(name)
	}
	if err := s.setRunning(ctx, u, name, action == v1.ActionStart); err != nil {
		return v1.VM{}, err
	}
	return s.VMs.Find(name)
}
