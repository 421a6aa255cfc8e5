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
	x, err := s.VMs.Lookup(name, pre)
	if err != nil {
		return v1.VM{}, err
	}
	start := action == v1.ActionStart
	if start && x.Here != nil {
		s.Exports.Yield(name)
	}
	switch {
	case x.Protected && action == v1.ActionStop, x.Here == nil && start:
		err = s.setRunning(ctx, u, name, start)
	case x.Here == nil:
		err = errNotOn(x)
	default:
		err = vms.Actions[action](x.Here)
	}
	if err != nil {
		return v1.VM{}, err
	}
	if x.Here == nil {
		return s.VMs.Find(name)
	}
	return s.VMs.Describe(x.Here), nil
}

// Boot starts a VM once from the boot target b.From. An HA VM starts on this
// node.
func (s *Manager) Boot(name string, b v1.Boot, pre version.Precondition) (v1.VM, error) {
	defer s.Locks.VM(name)()
	_, err := s.VMs.Lookup(name, pre)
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
