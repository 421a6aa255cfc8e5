package network

import (
	"slices"

	"ringo/api/bundle"
)

// GroupsOfVM names the groups that apply to some NIC of a VM.
func (m *Manager) GroupsOfVM(v *bundle.VM) (names []string) {
	for i := range v.NICs {
		for _, name := range m.GroupsOf(v, i) {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return names
}
