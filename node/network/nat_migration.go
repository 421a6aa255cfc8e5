package network

import (
	"fmt"
	"slices"

	"ringo/api/bundle"
)

// MigrationWarnings says what a running VM loses by leaving the NAT networks of this node.
func (m *Manager) MigrationWarnings(v *bundle.VM) (all []string) {
	for i := range v.NICs {
		w := byName(m.List(), v.NICs[i].Network)
		if w == nil || !w.def.NAT.Enabled() || m.port(v, i) == nil {
			continue
		}
		text := fmt.Sprintf("NAT network %s belongs to one node: the VM's connections through it end, it no longer reaches the VMs that stay, "+
			"and port forwards to it are on the other node's address", w.Name)
		if !slices.Contains(all, text) {
			all = append(all, text)
		}
	}
	return all
}
