package vm

import (
	"context"
	"slices"

	"ringo/api/bundle"
	"ringo/node/store"
)

// DiskUsers returns all definitions that may claim a device or a volume: the ones in effect, the pending ones, and the
// definitions of VMs that the node has left out.
func (m *Manager) DiskUsers(tx store.Tx) (all []*bundle.VM) {
	for _, v := range m.List() {
		all = append(all, v.Definition(), v.Latest())
	}
	return append(all, tx.DiskUsers()...)
}

// VolumeUsers returns for each POOL/NAME the VMs of DiskUsers that have it, and the HA VMs on any node.
func (m *Manager) VolumeUsers() map[string][]string {
	users := map[string][]string{}
	if c := m.ha.member(); c != nil {
		users = c.VolumeUsers()
	}
	for _, names := range users {
		slices.Sort(names)
	}
	tx := m.env.Config.Lock()
	defer tx.Unlock()
	for _, v := range m.DiskUsers(tx) {
		for _, name := range v.Volumes() {
			if !slices.Contains(users[name], v.Name) {
				users[name] = append(users[name], v.Name)
			}
		}
	}
	return users
}

// RemoteUsers asks the other nodes for their local VMs that name volumes of cluster pools. It returns
// them by volume, as "VM on NODE", and an error too if a node could not be asked.
type RemoteUsers func(ctx context.Context, volumes []string) (map[string][]string, error)

// OtherUsers returns, for each of some volumes, the VMs on any node that name it, except one VM of this
// node or of the cluster. After an error it lacks the local VMs of nodes that did not answer.
func (m *Manager) OtherUsers(ctx context.Context, except string, volumes []string) (map[string][]string, error) {
	before := m.VolumeUsers()
	remote, err := m.RemoteUsers(ctx, volumes)
	after := m.VolumeUsers() // a VM may have come here or become an HA VM before its node answered
	others := map[string][]string{}
	for _, volume := range volumes {
		here := slices.Concat(before[volume], slices.DeleteFunc(slices.Clone(after[volume]), func(name string) bool { return slices.Contains(before[volume], name) }))
		here = slices.DeleteFunc(here, func(name string) bool { return name == except })
		others[volume] = append(here, remote[volume]...)
	}
	return others, err
}

// RemoteUsers returns the local VMs of other nodes that use each of some volumes. It leaves out volumes without any.
func (m *Manager) RemoteUsers(ctx context.Context, volumes []string) (map[string][]string, error) {
	shared := slices.DeleteFunc(slices.Clone(volumes), func(volume string) bool { return m.env.Storage.Pools().ClusterPool(volume) == nil })
	if len(shared) == 0 {
		return nil, nil
	}
	return m.env.RemoteUsers(ctx, shared)
}
