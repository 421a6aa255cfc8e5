package state

import (
	"cmp"
	"maps"
	"slices"
)

// witnessSite stands for the site of a witness that names none. It is not a valid name.
const witnessSite = "(witness)"

// Location is the member's site. A witness without one counts as standing apart from all nodes.
func (m *Member) Location() string {
	if m.Witness && m.Site == "" {
		return witnessSite
	}
	return m.Site
}

// Sites returns the sites of the members that have joined, in the order in which they get votes: the
// preferred site, then by the number of nodes. The first one has the leader. Sites is nil unless
// every node has a site, and there are nodes in two or more.
func (s *State) Sites() []string {
	nodes, used := map[string]int{}, 0
	for _, m := range s.Members {
		switch {
		case m.ID == 0:
		case m.Witness:
			nodes[m.Location()] += 0
		case m.Site == "":
			return nil
		default:
			nodes[m.Site]++
			if nodes[m.Site] == 1 {
				used++
			}
		}
	}
	if used < 2 {
		return nil
	}
	if preferred := s.Policy.PreferredSite; nodes[preferred] > 0 {
		nodes[preferred] = len(s.Members)
	}
	return slices.SortedFunc(maps.Keys(nodes), func(a, b string) int { return cmp.Or(cmp.Compare(nodes[b], nodes[a]), cmp.Compare(a, b)) })
}

// HasSite reports whether a node that can run VMs stands in a site.
func (s *State) HasSite(site string) bool {
	for _, m := range s.Members {
		if m.Site == site && !m.Witness {
			return true
		}
	}
	return false
}
