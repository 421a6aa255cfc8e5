package vm

import (
	"fmt"
	"slices"
	"strings"
)

// maxListed is how many names the error about an unknown VM has at most.
const maxListed = 10

// otherVMs says which VMs there are, for a user who has asked for one that this node lacks. In a cluster it covers all
// members. It returns "" if it cannot do that.
func (m *Manager) otherVMs(asked string) string {
	var names []string
	for _, v := range m.List() {
		names = append(names, v.Name())
	}
	if c := m.ha.member(); c != nil {
		if !m.HasIDs() { // there are no inventories
			return ""
		}
		for _, v := range c.Remote() {
			if v.Name == asked {
				return "it is on the node " + v.Node
			}
			names = append(names, v.Name)
		}
		names = append(names, c.HANames()...)
	}
	return listNear(asked, names)
}

// listNear lists names in alphabetical order. Of many it lists those that are nearest to the one that was asked for.
func listNear(asked string, names []string) string {
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	at, found := slices.BinarySearch(names, asked)
	switch {
	case found: // an HA VM that is not on this node
		return ""
	case len(names) == 0:
		return "there are none"
	case len(names) <= maxListed:
		return "there are: " + strings.Join(names, ", ")
	}
	first := min(max(at-maxListed/2, 0), len(names)-maxListed)
	return fmt.Sprintf("there are %d, among them: %s", len(names), strings.Join(names[first:][:maxListed], ", "))
}
