package vm

import (
	"slices"

	"ringo/api/bundle"
	"ringo/node/store"
)

// DiskUsers are all definitions that have a claim to a device or a volume: those that VMs run
// with or will, and those of VMs that the node has left out.
func (m *Manager) DiskUsers(tx store.Tx) (all []*bundle.VM) {
	for _, v := range m.List() {
		all = append(all, v.Definition(), v.Latest())
	}
	return append(all, tx.DiskUsers()...)
}

// VolumeUsers gives for each POOL/NAME the VMs of DiskUsers that have it, and the HA VMs on any node.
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
