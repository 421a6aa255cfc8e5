package firewall

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"ringo/api/bundle"
	"ringo/node/network"
)

// warningsOf says where a group does not do what its rules seem to say.
func (m *Manager) warningsOf(g *bundle.FirewallGroup, vms []*bundle.VM, overridden overrides) []string {
	return slices.Concat(m.emptyTagWarnings(g), firstFew(undeclaredWarnings(g, vms)), firstFew(rangeWarnings(g, vms)), overridden.warningsOf(g.Name))
}

// firstFew shortens a list that has a warning for each of perhaps thousands of VMs.
func firstFew(warnings []string) []string {
	const shown = 8
	if len(warnings) <= shown {
		return warnings
	}
	return append(warnings[:shown], fmt.Sprintf("and %d more warnings of that kind", len(warnings)-shown))
}

// emptyTagWarnings returns a warning for each tag in a group's rules that matches no
// address.
func (m *Manager) emptyTagWarnings(g *bundle.FirewallGroup) (warnings []string) {
	for _, tag := range PeerTags(*g) {
		if len(m.Node.Networks.PeerAddresses(bundle.Peer{Tag: tag})) == 0 {
			warnings = append(warnings, "tag:"+tag+" matches nothing, since no VM with that tag has addresses in a NIC")
		}
	}
	return warnings
}

// undeclaredWarnings returns a warning for each VM that has a tag used in a group's rules, but declares no
// addresses. The rules cannot match such a VM.
func undeclaredWarnings(g *bundle.FirewallGroup, vms []*bundle.VM) (warnings []string) {
	tags := PeerTags(*g)
	for _, d := range vms {
		for _, tag := range d.Tags {
			if _, named := slices.BinarySearch(tags, tag); named && len(d.NICs) > 0 && len(addressesOf(d)) == 0 {
				warnings = append(warnings, fmt.Sprintf("tag:%s does not match the VM %s, whose NICs have no addresses", tag, d.Name))
			}
		}
	}
	return warnings
}

// rangeWarnings returns a warning for each range of addresses that a rule admits by a tag. Other machines may have
// addresses in it.
func rangeWarnings(g *bundle.FirewallGroup, vms []*bundle.VM) (warnings []string) {
	isDeny := func(r bundle.FirewallRule) bool { return !r.Allow }
	allowed := PeerTags(bundle.FirewallGroup{In: slices.DeleteFunc(slices.Concat(g.In, g.Out), isDeny)})
	for _, d := range vms {
		for _, tag := range d.Tags {
			if !slices.Contains(allowed, tag) {
				continue
			}
			for _, p := range addressesOf(d) {
				switch {
				case network.IsLinkLocalRange(p):
					warnings = append(warnings, fmt.Sprintf("tag:%s does not allow the range %v of the VM %s, since every machine has an address in it", tag, p, d.Name))
				case !p.IsSingleIP():
					warnings = append(warnings, fmt.Sprintf("tag:%s allows every machine in the range %v of the VM %s", tag, p, d.Name))
				}
			}
		}
	}
	return warnings
}

// overrides has the VMs for which each override holds.
type overrides map[network.Override][]string

func (m *Manager) overridden(vms []*bundle.VM) overrides {
	all := overrides{}
	for _, d := range vms {
		for _, o := range m.Node.Networks.OverridesOf(d) {
			all[o] = append(all[o], d.Name)
		}
	}
	return all
}

// warningsOf returns a warning for each override in which a group has a part.
func (all overrides) warningsOf(group string) (warnings []string) {
	order := func(a, b network.Override) int { return cmp.Or(cmp.Compare(a.Group, b.Group), cmp.Compare(a.By, b.By)) }
	for _, o := range slices.SortedFunc(maps.Keys(all), order) {
		if o.Group == group || o.By == group {
			warnings = append(warnings, o.Describe(abbreviate(slices.Sorted(slices.Values(all[o])))))
		}
	}
	return warnings
}
