package network

import (
	"net/netip"
	"slices"

	"ringo/api/bundle"
	"ringo/network/conntrack"
	"ringo/network/ether"
	"ringo/network/firewall"
)

// Tagged has the declared addresses of VMs by their tags.
type Tagged map[string][]netip.Prefix

// Add notes the addresses that the switch lets a VM's NICs use, for the NICs that it limits to some.
func (t Tagged) Add(v *bundle.VM) {
	for _, tag := range v.Tags {
		for i := range v.NICs {
			if addresses := v.NICs[i].Addresses; len(addresses) > 0 {
				mac, _ := MACOf(v, i) // the definition was checked
				t[tag] = append(append(t[tag], addresses...), single(linkLocalOf(mac)))
			}
		}
	}
}

// linkLocalOf returns the IPv6 address that follows from a MAC address (RFC 4291, appendix A).
func linkLocalOf(m ether.MAC) netip.Addr {
	return netip.AddrFrom16([16]byte{0xFE, 0x80, 8: m[0] ^ 2, m[1], m[2], 0xFF, 0xFE, m[3], m[4], m[5]})
}

// IsLinkLocalRange reports whether a prefix is a range of link-local addresses, of which every machine on a link has one.
func IsLinkLocalRange(p netip.Prefix) bool { return !p.IsSingleIP() && p.Addr().IsLinkLocalUnicast() }

// reference is a peer as a rule uses it. A rule that allows a tag must admit no machine without that tag.
type reference struct {
	bundle.Peer
	allows bool
}

func referenceOf(p bundle.Peer, d *bundle.FirewallRule) reference {
	return reference{p, d.Allow && p.Tag != ""}
}

// rules are the compiled groups of the firewall.
type rules struct {
	definitions []bundle.FirewallGroup
	sets        []bundle.AddressSet
	// local describes the VMs in the node's ringo.yaml, and others describes the cluster's other VMs.
	local, others Tagged
	groups        []*group
	named         map[reference]*firewall.Set // the address sets and tags that rules name
	overridden    map[[2]*group]bool          // the results of overrides since the last compile
}

// group is a compiled definition, with a chain for each direction that has rules.
type group struct {
	def    bundle.FirewallGroup
	chains [2]*firewall.Chain
}

func rulesOf(d *bundle.FirewallGroup) [2][]bundle.FirewallRule {
	return [2][]bundle.FirewallRule{conntrack.In: d.In, conntrack.Out: d.Out}
}

// compile rebuilds the groups from the definitions and addresses, and reports whether any has changed. A direction
// keeps its hit counts if only addresses have changed.
func (r *rules) compile() (changed bool) {
	var all []*group
	lastSets := r.named
	r.named = map[reference]*firewall.Set{}
	for _, d := range r.definitions {
		g, last := &group{def: d}, r.group(d.Name)
		for direction, list := range rulesOf(&d) {
			var before *firewall.Chain
			if last != nil && slices.EqualFunc(rulesOf(&last.def)[direction], list, sameRule) {
				before = last.chains[direction]
			}
			if sameSets := r.resolveSets(list, lastSets); before != nil && sameSets {
				g.chains[direction] = before
			} else if len(list) > 0 {
				g.chains[direction] = firewall.Compile(d.Name, r.resolve(list), before)
			}
		}
		all = append(all, g)
	}
	changed = !slices.EqualFunc(all, r.groups, func(a, b *group) bool {
		return a.chains == b.chains && a.def.Name == b.def.Name && a.def.Log == b.def.Log && a.def.Priority == b.def.Priority &&
			slices.Equal(a.def.Tags, b.def.Tags)
	})
	r.groups, r.overridden = all, map[[2]*group]bool{}
	return changed
}

func sameRule(a, b bundle.FirewallRule) bool {
	return a.Allow == b.Allow && a.Comment == b.Comment && slices.Equal(a.Peers, b.Peers) &&
		slices.EqualFunc(a.Services, b.Services, func(x, y bundle.Service) bool { return slices.Equal(x.Ranges, y.Ranges) })
}

// resolveSets adds the address sets and tags that the rules refer to into named, and reports whether all are unchanged
// from last.
func (r *rules) resolveSets(list []bundle.FirewallRule, last map[reference]*firewall.Set) (same bool) {
	same = true
	for _, d := range list {
		for _, peer := range d.Peers {
			p := referenceOf(peer, &d)
			if !p.Prefix.IsValid() && r.named[p] == nil {
				s, peers := last[p], r.addresses(peer)
				if p.allows {
					peers = slices.DeleteFunc(peers, IsLinkLocalRange)
				}
				if s == nil || !slices.Equal(s.Peers, peers) {
					s = &firewall.Set{Peers: peers}
				}
				r.named[p] = s
			}
			same = same && r.named[p] == last[p]
		}
	}
	return same
}

func (r *rules) group(name string) *group {
	if i := slices.IndexFunc(r.groups, func(g *group) bool { return g.def.Name == name }); i >= 0 {
		return r.groups[i]
	}
	return nil
}

// resolve replaces the names in rules by what they stand for.
func (r *rules) resolve(list []bundle.FirewallRule) (all []firewall.Rule) {
	for _, d := range list {
		rule := firewall.Rule{Allow: d.Allow, AnyPeer: len(d.Peers) == 0}
		for _, s := range d.Services {
			rule.AnyService = rule.AnyService || len(s.Ranges) == 0
			for _, x := range s.Ranges {
				rule.Services = append(rule.Services, firewall.Service(x))
			}
		}
		for _, p := range d.Peers {
			if p.Prefix.IsValid() {
				rule.Peers = append(rule.Peers, p.Prefix)
			} else {
				rule.Sets = append(rule.Sets, r.named[referenceOf(p, &d)])
			}
		}
		all = append(all, rule)
	}
	return all
}

// addresses returns the addresses that a peer stands for, in order.
func (r *rules) addresses(p bundle.Peer) (all []netip.Prefix) {
	if p.Prefix.IsValid() {
		return []netip.Prefix{p.Prefix}
	}
	if i := slices.IndexFunc(r.sets, func(s bundle.AddressSet) bool { return s.Name == p.Set }); i >= 0 {
		return r.sets[i].Addresses
	}
	all = slices.Concat(r.local[p.Tag], r.others[p.Tag])
	slices.SortFunc(all, netip.Prefix.Compare)
	return slices.Compact(all)
}

// groupsOf returns a NIC's groups in the order in which their rules apply, and the names of its groups that do not
// exist.
func (r *rules) groupsOf(d *bundle.NIC, tags []string) (all []*group, missing []string) {
	for _, name := range d.Firewall {
		if g := r.group(name); g == nil {
			missing = append(missing, name)
		} else if !slices.Contains(all, g) {
			all = append(all, g)
		}
	}
	for _, g := range r.groups {
		if slices.ContainsFunc(g.def.Tags, func(tag string) bool { return slices.Contains(tags, tag) }) && !slices.Contains(all, g) {
			all = append(all, g)
		}
	}
	slices.SortStableFunc(all, func(a, b *group) int { return b.def.Priority - a.def.Priority })
	return all, missing
}

// closed replaces a missing group. It denies everything, since the missing group may have denied anything.
var closed = firewall.Compile("", nil, nil)

// policyOf returns the chains of a NIC.
func (r *rules) policyOf(d *bundle.NIC, tags []string) (p firewall.Policy) {
	groups, missing := r.groupsOf(d, tags)
	if len(missing) > 0 {
		return firewall.Policy{Chains: [2][]*firewall.Chain{{closed}, {closed}}}
	}
	for _, g := range groups {
		for direction, c := range g.chains {
			if c != nil {
				p.Chains[direction] = append(p.Chains[direction], c)
			}
		}
		p.Log = p.Log || g.def.Log
	}
	return p
}
