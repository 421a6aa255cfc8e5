package network

import (
	"fmt"
	"net/netip"
	"slices"

	"ringo/api/bundle"
	"ringo/network/conntrack"
)

// Override says that a group's deny does not hold in full for a VM, since an earlier group allows some of what it denies.
type Override struct{ Group, By string }

// Describe words the override for some VMs.
func (o Override) Describe(vms string) string {
	return fmt.Sprintf("for %s, the firewall group %s comes first, and allows some of what %s denies; give one of them a higher priority", vms, o.By, o.Group)
}

// OverridesOf returns the overridden groups of a VM, on or off. A group's last rule does not count if it merely denies
// everything that its earlier rules have not allowed.
func (m *Manager) OverridesOf(v *bundle.VM) (all []Override) {
	m.guests.mu.Lock()
	defer m.guests.mu.Unlock()
	r := &m.guests.rules
	for i := range v.NICs {
		groups, _ := r.groupsOf(&v.NICs[i], v.Tags)
		for at, g := range groups {
			for _, earlier := range groups[:at] {
				o := Override{Group: g.def.Name, By: earlier.def.Name}
				// A higher priority is a decision of the administrator.
				if earlier.def.Priority == g.def.Priority && !slices.Contains(all, o) && r.overrides(earlier, g) {
					all = append(all, o)
				}
			}
		}
	}
	return all
}

// overrides reports whether a rule of the group earlier allows something that a rule of g denies.
func (r *rules) overrides(earlier, g *group) bool {
	pair := [2]*group{earlier, g}
	if known, ok := r.overridden[pair]; ok {
		return known
	}
	found := false
	for _, d := range []conntrack.Direction{conntrack.In, conntrack.Out} {
		for _, deny := range withoutDefaultDeny(rulesOf(&g.def)[d]) {
			allowsSome := func(allow bundle.FirewallRule) bool { return allow.Allow && r.overlap(&allow, &deny) }
			found = found || !deny.Allow && slices.ContainsFunc(rulesOf(&earlier.def)[d], allowsSome)
		}
	}
	r.overridden[pair] = found
	return found
}

func withoutDefaultDeny(list []bundle.FirewallRule) []bundle.FirewallRule {
	if !slices.ContainsFunc(list, func(d bundle.FirewallRule) bool { return d.Allow }) {
		return list
	}
	if last := list[len(list)-1]; len(last.Peers) == 0 && slices.ContainsFunc(last.Services, isAnyService) {
		return list[:len(list)-1]
	}
	return list
}

func isAnyService(s bundle.Service) bool { return len(s.Ranges) == 0 }

// overlap reports whether some connection matches two rules.
func (r *rules) overlap(a, b *bundle.FirewallRule) bool {
	if !anyPair(a.Services, b.Services, servicesOverlap) {
		return false
	}
	return len(a.Peers) == 0 || len(b.Peers) == 0 || anyPair(a.Peers, b.Peers, func(x, y bundle.Peer) bool {
		return prefixesOverlap(r.addresses(x), r.addresses(y))
	})
}

// prefixesOverlap reports whether two lists have an address in common. It sorts them, since a tag may stand for thousands.
func prefixesOverlap(a, b []netip.Prefix) bool {
	a, b = sortedByStart(a), sortedByStart(b)
	for len(a) > 0 && len(b) > 0 {
		switch {
		case a[0].Overlaps(b[0]):
			return true
		case a[0].Addr().Less(b[0].Addr()): // it ends before b[0], and so before all of b
			a = a[1:]
		default:
			b = b[1:]
		}
	}
	return false
}

func sortedByStart(list []netip.Prefix) []netip.Prefix {
	return slices.SortedFunc(slices.Values(list), func(x, y netip.Prefix) int { return x.Masked().Addr().Compare(y.Masked().Addr()) })
}

func servicesOverlap(a, b bundle.Service) bool {
	return isAnyService(a) || isAnyService(b) || anyPair(a.Ranges, b.Ranges, func(x, y bundle.ServiceRange) bool {
		return x.Protocol == y.Protocol && x.First <= y.Last && y.First <= x.Last
	})
}

// anyPair reports whether a relation holds between some element of a and some element of b.
func anyPair[T any](a, b []T, holds func(x, y T) bool) bool {
	return slices.ContainsFunc(a, func(x T) bool { return slices.ContainsFunc(b, func(y T) bool { return holds(x, y) }) })
}
