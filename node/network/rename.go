package network

import (
	"slices"

	"ringo/api/bundle"
)

// A renamed network is the same network. It keeps its switch, its bond, the node's stack and its gateway, and no port
// notices. Three things make that so: predecessor finds it by its former names, its ports keep their group, and
// addresses are derived from its first name.

// predecessor returns the network in last that a definition replaces, or nil.
func predecessor(last []*Network, d *bundle.Network) *Network {
	i := slices.IndexFunc(last, func(old *Network) bool { return old.Name == d.Name })
	if i < 0 {
		i = slices.IndexFunc(last, func(old *Network) bool { return d.IsCalled(old.Name) })
	}
	if i < 0 {
		return nil
	}
	return last[i]
}

// successor returns the network in next that replaces old, which is one of last; or nil.
func successor(last, next []*Network, old *Network) *Network {
	if w := byName(next, old.Name); w != nil && predecessor(last, &w.def) == old {
		return w
	}
	return nil
}

// assignGroups gives each network the group of its predecessor. A new one gets its name, unless a renamed network
// still has that as its group.
func assignGroups(all, last []*Network) {
	for _, w := range all {
		if old := predecessor(last, &w.def); old != nil {
			w.group = old.group
		}
	}
	for _, w := range all {
		for group := w.Name; w.group == ""; group += "'" {
			if !slices.ContainsFunc(all, func(o *Network) bool { return o.group == group }) {
				w.group = group
			}
		}
	}
}

// followRenames gives the NICs the present names of their networks.
func (g *guests) followRenames(all []*Network) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range g.nics {
		if w := byName(all, n.def.Network); w != nil {
			n.def.Network = w.Name
		}
	}
}

// presentName returns the name that a network has now, for a part that has outlasted it.
func (m *Manager) presentName(w *Network) string {
	for _, now := range m.List() {
		if now.group == w.group {
			return now.Name
		}
	}
	return w.Name
}
