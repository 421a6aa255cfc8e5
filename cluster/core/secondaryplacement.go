package core

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
)

// SitesSuit reports whether a fault-tolerant VM may have its primary and its secondary in these sites.
func SitesSuit(v *state.VM, primary, secondary string) bool {
	switch v.SecondarySite {
	case "":
		return secondary == primary
	case primary:
		return secondary != primary
	}
	return secondary == v.SecondarySite
}

// standbyOf is what a secondary takes of its node. Its vCPUs do not run.
func standbyOf(v *state.VM) *place.VM { return &place.VM{Name: v.Name, Memory: v.TotalMemory()} }

// roomForSecondaries returns the nodes with their VMs, and with those that are about to come to them. A takeover
// precedes the failover of a lost node's other VMs, whose room the next secondary must not take.
func roomForSecondaries(s *state.State, up func(node string) bool) []*place.Node {
	nodes, byName := placementNodes(s, up)
	addOwned(byName, maps.Values(s.VMs))
	var waiting []*place.VM
	for _, v := range s.VMs {
		if v.On && (v.Owner == "" || !up(v.Owner)) && !v.Protected() {
			waiting = append(waiting, placementOf(v))
		}
	}
	place.Choose(nodes, waiting)
	return nodes
}

// secondaryCandidates returns the nodes that the rules allow for another secondary. site is the primary's.
func secondaryCandidates(nodes []*place.Node, v *state.VM, site string) []*place.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n *place.Node) bool {
		return n.Name == v.Owner || v.SecondaryOn(n.Name).ID != 0 || !v.MayRunOn(n.Name) || !SitesSuit(v, site, n.Site)
	})
}

// placeSecondary adds a secondary to the node on which the VM would best run after a takeover, and names that;
// "" if none has room. failed orders the nodes on which one has failed, which come last.
func placeSecondary(nodes []*place.Node, v *state.VM, hosts map[string][]string, failed map[string]int) string {
	p := placementOf(v)
	p.Near, p.Refused, p.RefusalOrder = v.Near(hosts), map[string]string{}, failed
	for name := range failed {
		p.Refused[name] = "its secondary has failed"
	}
	best := place.Best(nodes, p)
	if best == nil {
		return ""
	}
	best.Add(standbyOf(v))
	return best.Name
}

// NodeForSecondary returns the best node for another secondary of a VM that has an owner, or why there is none.
func NodeForSecondary(s *state.State, v *state.VM, up func(node string) bool, except []string) (node, why string) {
	if s.Suspension.Active() {
		return "", "HA is suspended"
	}
	site := cmp.Or(s.Members[v.Owner], &state.Member{}).Site
	free := slices.DeleteFunc(roomForSecondaries(s, up), func(n *place.Node) bool {
		return n.Name == v.Owner || v.SecondaryOn(n.Name).ID != 0 || slices.Contains(except, n.Name)
	})
	candidates := secondaryCandidates(free, v, site)
	switch node = placeSecondary(candidates, v, s.Storage.Hosts(), nil); {
	case node != "":
		return node, ""
	case len(free) == 0:
		return "", "no other node is up and takes VMs"
	case len(candidates) > 0:
		best := place.Closest(candidates, standbyOf(v))
		return "", fmt.Sprintf("a secondary needs %d MiB of memory, and the most that a node has left is %d MiB on %s", v.TotalMemory()>>20, best.Free().RAM>>20, best.Name)
	case !slices.ContainsFunc(free, func(n *place.Node) bool { return v.MayRunOn(n.Name) }):
		return "", "no other of its strict nodes is up and takes VMs"
	case v.SecondarySite == "":
		return "", "no other node of its site is up and takes VMs; secondary-site allows another site"
	case v.SecondarySite == site:
		return "", "no node outside the site " + site + " is up and takes VMs"
	}
	return "", "no other node of the site " + v.SecondarySite + " is up and takes VMs"
}
