package replica

import (
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/internal/limits"
)

// keepFirewall adds a note for each firewall group that applies to the VM through its tags at the source, but not
// here. A test copy loses its tags, so its NICs are made to name the groups that the tags select here.
func (p *plan) keepFirewall(b *bundle.Bundle, x *instant, top *yaml.Node, test bool) {
	groups := b.GroupsByTags(words(get(top, "tags")))
	for _, group := range x.Firewall {
		if !slices.Contains(groups, group) {
			p.note("it loses its firewall group %s: this node has none of that name with a tag of the VM", limits.Quote(group))
		}
	}
	if !test || len(groups) == 0 {
		return
	}
	for _, nic := range get(top, "nics").Content {
		named := words(get(nic, "firewall"))
		rest := slices.DeleteFunc(slices.Clone(groups), func(g string) bool { return slices.Contains(named, g) })
		set(nic, "firewall", strings.Join(append(named, rest...), ", "))
	}
}

// fitVLANs removes the keys vlan and trunk from each NIC whose network here is itself a different VLAN.
func (p *plan) fitVLANs(b *bundle.Bundle, nics []*yaml.Node) {
	for i, nic := range nics[:min(len(nics), bundle.MaxNICs)] {
		at := slices.IndexFunc(b.Networks, func(n bundle.Network) bool { return n.Name == get(nic, "network").Value && n.On != "" })
		if at < 0 {
			continue
		}
		n, own := &b.Networks[at], strings.TrimSpace(get(nic, "vlan").Value)
		if get(nic, "trunk").Kind != 0 || own != "" && own != strconv.Itoa(n.Own.VLAN) {
			remove(nic, "vlan", "trunk")
			p.note("NIC %d is in VLAN %d of the network %s, in the place of its own VLANs", i, n.Own.VLAN, n.Name)
		}
	}
}

// words returns the items of a YAML list, which may also be written as comma-separated text.
func words(list *yaml.Node) (all []string) {
	for _, n := range append([]*yaml.Node{list}, list.Content...) {
		for word := range strings.SplitSeq(n.Value, ",") {
			if word = bundle.Trim(word); word != "" && n.ShortTag() != "!!null" {
				all = append(all, word)
			}
		}
	}
	return all
}
