package bundle

import "slices"

// GroupsByTags names the firewall groups that have one of some tags, in their order.
func (b *Bundle) GroupsByTags(tags []string) (names []string) {
	for i := range b.FirewallGroups {
		if g := &b.FirewallGroups[i]; slices.ContainsFunc(g.Tags, func(tag string) bool { return slices.Contains(tags, tag) }) {
			names = append(names, g.Name)
		}
	}
	return names
}

// TagGroupsOf names the firewall groups that a VM has by its tags: none without a NIC.
func (b *Bundle) TagGroupsOf(v *VM) []string {
	if b == nil || len(v.NICs) == 0 {
		return nil
	}
	return b.GroupsByTags(v.Tags)
}

// LostGroups returns those of some firewall groups that a NIC of a VM would not have in this bundle.
func (b *Bundle) LostGroups(v *VM, groups []string) []string {
	byTags := b.GroupsByTags(v.Tags)
	return slices.DeleteFunc(slices.Clone(groups), func(name string) bool {
		return slices.Contains(byTags, name) || !slices.ContainsFunc(v.NICs, func(n NIC) bool { return !slices.Contains(n.Firewall, name) })
	})
}
