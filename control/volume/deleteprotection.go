package volume

import (
	"context"
	"slices"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/node/vm"
)

// checkUnprotected refuses an operation that would destroy data on a writable disk of a VM with delete-protection.
// It ignores the VMs of unreachable nodes, so that a lost node does not block operations on all volumes.
func (m *Manager) checkUnprotected(full, operation string) error {
	for _, name := range m.node.VMs.VolumeUsers()[full] {
		d := m.node.VMs.Stored(name)
		if d != nil && d.DeleteProtection && slices.ContainsFunc(d.Disks, func(k bundle.Disk) bool { return k.Volume == full && !k.ReadOnly }) {
			return vm.ErrDeleteProtected(name, operation)
		}
	}
	for _, v := range m.remoteVMsFor(full) {
		if d := v.Latest(); d.DeleteProtection && slices.ContainsFunc(d.Disks, func(k v1.DefinedDisk) bool { return k.Volume == full && !k.ReadOnly }) {
			return vm.ErrDeleteProtected(v.Name, operation)
		}
	}
	return nil
}

// remoteVMsFor returns the VMs of the other reachable nodes. It returns none unless the volume is in a cluster
// pool, since they could not use it.
func (m *Manager) remoteVMsFor(full string) []v1.VM {
	if m.cluster == nil || m.node.Pools.ClusterPool(full) == nil {
		return nil
	}
	remote, _ := m.cluster.RemoteVMs(context.Background())
	return remote
}
