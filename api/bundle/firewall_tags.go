package bundle

import "slices"

// GroupsByTags returns the names of the firewall groups that have any of tags,
// in the order of the bundle.
func (b *Bundle) GroupsByTags(tags []string) (names []string) {
	for i := range b.FirewallGroups {
		if g := &b.FirewallGroups[i]; slices.ContainsFunc(g.Tags, func(tag string) bool { return slices.Contains(tags, tag) }) {
			names = append(names, g.Name)
		}
	}
	return names
}

// TagGroupsOf returns the names of the firewall groups that apply to a VM
// through its tags. It returns nil for a VM without a NIC.
func (b *Bundle) TagGroupsOf(v *VM) []string {
	if b == nil || len(v.NICs) == 0 {
		return nil
	}
	return b.GroupsByTags(v.Tags)
}

// LostGroups returns the members of groups that, under this bundle, would not
// apply to every NIC of v.
func (b *Bundle) LostGroups(v *VM, groups []string) []string {
	byTags := b.GroupsByTags(v.Tags)
	return slices.DeleteFunc(slices.Clone(groups), func(name string) bool {
		return slices.Contains(byTags, name) || !slices.ContainsFunc(v.NICs, func(n NIC) bool { return !slices.Contains(n.Firewall, name) })
	})
}
