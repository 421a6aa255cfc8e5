package firewall

import (
	"encoding/json"
	"iter"
	"slices"

	"ringo/api/bundle"
	"ringo/api/v1"
)

func findGroup(b *bundle.Bundle, name string) *bundle.FirewallGroup {
	if i := slices.IndexFunc(b.FirewallGroups, func(g bundle.FirewallGroup) bool { return g.Name == name }); i >= 0 {
		return &b.FirewallGroups[i]
	}
	return nil
}

func findSet(b *bundle.Bundle, name string) *bundle.AddressSet {
	if i := slices.IndexFunc(b.AddressSets, func(s bundle.AddressSet) bool { return s.Name == name }); i >= 0 {
		return &b.AddressSets[i]
	}
	return nil
}

// peersOf yields the peers of all rules in a group.
func peersOf(g *bundle.FirewallGroup) iter.Seq[bundle.Peer] {
	return func(yield func(bundle.Peer) bool) {
		for _, r := range slices.Concat(g.In, g.Out) {
			for _, p := range r.Peers {
				if !yield(p) {
					return
				}
			}
		}
	}
}

// PeerTags returns the tags that the groups' rules use as peers, sorted and without duplicates.
func PeerTags(groups ...bundle.FirewallGroup) (tags []string) {
	for i := range groups {
		for p := range peersOf(&groups[i]) {
			if p.Tag != "" {
				tags = append(tags, p.Tag)
			}
		}
	}
	slices.Sort(tags)
	return slices.Compact(tags)
}

// groupsNaming lists the groups whose rules name an address set.
func groupsNaming(b *bundle.Bundle, set string) (names []string) {
	for i := range b.FirewallGroups {
		for p := range peersOf(&b.FirewallGroups[i]) {
			if p.Set == set && set != "" {
				names = append(names, b.FirewallGroups[i].Name)
				break
			}
		}
	}
	return names
}

func describeGroup(g *bundle.FirewallGroup) v1.FirewallGroup {
	x := v1.FirewallGroup{Name: g.Name, Tags: g.Tags, Log: g.Log, Priority: g.Priority}
	for _, r := range g.In {
		rule, peers := describeRule(r)
		rule.From = peers
		x.In = append(x.In, rule)
	}
	for _, r := range g.Out {
		rule, peers := describeRule(r)
		rule.To = peers
		x.Out = append(x.Out, rule)
	}
	return x
}

func describeRule(r bundle.FirewallRule) (x v1.FirewallRule, peers []string) {
	for _, s := range r.Services {
		x.Deny = append(x.Deny, s.Name)
	}
	x.Comment = r.Comment
	if r.Allow {
		x.Allow, x.Deny = x.Deny, nil
	}
	for _, p := range r.Peers {
		peers = append(peers, p.String())
	}
	return x, peers
}

func describeSet(s *bundle.AddressSet) v1.AddressSet {
	x := v1.AddressSet{Name: s.Name, Addresses: []string{}}
	for _, a := range s.Addresses {
		x.Addresses = append(x.Addresses, bundle.Peer{Prefix: a}.String())
	}
	return x
}

// storedGroup is the compact form in which a group is written into the settings, whose size is limited.
type storedGroup struct {
	Tags     []string     `json:"tags,omitempty"`
	In       []storedRule `json:"in,omitempty"`
	Out      []storedRule `json:"out,omitempty"`
	Log      bool         `json:"log,omitempty"`
	Priority int          `json:"priority,omitempty"`
}

// storedRule is the stored form of a rule. It omits nil lists but keeps empty ones, so that validation rejects
// them. Dropping the key of an empty list would make the rule match any peer.
type storedRule struct {
	Allow   compactList `json:"allow,omitzero"`
	Deny    compactList `json:"deny,omitzero"`
	From    compactList `json:"from,omitzero"`
	To      compactList `json:"to,omitzero"`
	Comment string      `json:"comment,omitempty"`
}

// compactList is a list that is written without brackets if it has one item.
type compactList []string

// MarshalJSON implements json.Marshaler.
func (w compactList) MarshalJSON() ([]byte, error) {
	if len(w) == 1 {
		return json.Marshal(w[0])
	}
	return json.Marshal([]string(w))
}

func store(g v1.FirewallGroup) storedGroup {
	rules := func(list []v1.FirewallRule) (all []storedRule) {
		for _, r := range list {
			all = append(all, storedRule{r.Allow, r.Deny, r.From, r.To, r.Comment})
		}
		return all
	}
	return storedGroup{g.Tags, rules(g.In), rules(g.Out), g.Log, g.Priority}
}
