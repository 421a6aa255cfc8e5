package store

import "crypto/rand"

// Identities tell VMs apart that have had the same name, for the sake of their snapshots. A
// name gets a new random ID whenever a VM is created or deleted while snapshots of that name
// may exist. A snapshot records the ID. A VM whose name has none owns all its snapshots.
type Identities map[string]string

// Renew is for VMs that are created or deleted.
func (ids Identities) Renew(vms []string, hasSnapshots func(vm string) bool) {
	for _, vm := range vms {
		delete(ids, vm)
		if hasSnapshots(vm) {
			ids[vm] = rand.Text()
		}
	}
}

// Identity is the ID of a VM, which may be empty.
func (s *Store) Identity(vm string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.identities[vm]
}
