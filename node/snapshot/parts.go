package snapshot

import (
	"slices"

	"ringo/node/vm"
	"ringo/storage/checkpoint"
)

// remoteOwner returns the VM of another member that owns a checkpoint, also while that member is down, or nil. A VM
// does not reach the checkpoints that it has left in another node's own pool.
func (m *Manager) remoteOwner(c listed, a *checkpoint.About) *vm.RemoteVM {
	if m.env.Pools.ClusterPool(c.pool.Name) == nil {
		return nil
	}
	remote := m.env.VMs.Remote()
	if i := slices.IndexFunc(remote, func(r vm.RemoteVM) bool { return r.Identity.Owns(labelOf(a)) }); i >= 0 {
		return &remote[i]
	}
	return nil
}

// Owners returns the present name of the VM on any member to which each checkpoint belongs, by POOL/NAME.
//
// It is for lists, so it goes by names, and reads a header only where presentName does. A checkpoint that a deleted VM
// has left thus counts for a later VM of that name, whose list of snapshots offers it as an orphan.
func (m *Manager) Owners() map[string]string {
	checkpoints := m.checkpoints()
	if len(checkpoints) == 0 {
		return nil
	}
	remote := map[string]bool{}
	for _, r := range m.env.VMs.Remote() {
		remote[r.Name] = true
	}
	known := map[string]bool{} // whether a name is an HA VM's, or a VM's on this node
	owners := map[string]string{}
	for _, c := range checkpoints {
		if _, asked := known[c.vm]; !asked {
			_, absent := m.env.VMs.Identity(c.vm)
			known[c.vm] = absent == nil
		}
		if known[c.vm] || remote[c.vm] && m.env.Pools.ClusterPool(c.pool.Name) != nil {
			owners[c.full()] = c.vm
		}
	}
	return owners
}
