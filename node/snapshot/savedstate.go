package snapshot

import (
	"ringo/api/v1"
	"ringo/node/storage"
)

// savedStatesUnder returns the pools that have a saved state under a name.
func (m *Manager) savedStatesUnder(name string) (all []storage.NamedStore) {
	for _, p := range m.env.Pools.Stores() {
		if p.Has(checkpointName(name, v1.SavedState)) {
			all = append(all, p)
		}
	}
	return all
}

// savedStatesOf returns the pools that have a saved state which may be a VM's.
func (m *Manager) savedStatesOf(vm string) (all []storage.NamedStore) {
	identity, _ := m.env.VMs.Identity(vm) // a VM that is arriving has none yet
	for _, name := range identity.Names(vm) {
		for _, p := range m.savedStatesUnder(name) {
			if !m.isSavedByOther(p.Name, name, vm) {
				all = append(all, p)
			}
		}
	}
	return all
}

// isSavedByOther reports whether the saved state under a name in a pool is known not to be a VM's. It waits for no
// disk. So it is certain only after a list of the VM's snapshots, or Tidy, has read the header.
func (m *Manager) isSavedByOther(in, filedAs, vm string) bool {
	o, err := m.owner(vm)
	if err != nil {
		return false
	}
	full := in + "/" + checkpointName(filedAs, v1.SavedState)
	generation, err := m.generation(full)
	if err != nil {
		return false
	}
	a := m.cachedHeader(full, generation)
	switch {
	case a == nil:
		return o.identity.ID() != "" && !o.mayOwn(v1.SavedState, m.hasVolume)
	case m.env.Pools.ClusterPool(in) != nil && o.leavesToNamesake(a):
		return true
	}
	return o.identity.ID() != "" && !o.owns(a)
}
