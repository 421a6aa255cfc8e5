package node

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
)

// withMAC gives the indexes of the NICs that have an address.
func withMAC(cards []HostNIC, mac string) (all []int) {
	for i := range cards {
		if cards[i].MAC.String() == mac {
			all = append(all, i)
		}
	}
	return all
}

// trackNICs records which NICs the enumerated uplinks mean, and forgets the other names.
func trackNICs(records []nameRecord, networks []bundle.Network, cards []HostNIC) []nameRecord {
	var uplinks []string
	for _, w := range networks {
		uplinks = append(uplinks, w.Uplinks...)
	}
	records = slices.DeleteFunc(records, func(r nameRecord) bool { return !slices.Contains(uplinks, r.Name) })
	for i, c := range cards {
		if slices.Contains(uplinks, c.Name) && !slices.ContainsFunc(records, func(r nameRecord) bool { return r.Name == c.Name }) {
			all := withMAC(cards, c.MAC.String())
			records = append(records, nameRecord{c.Name, c.MAC.String(), slices.Index(all, i), len(all)})
		}
	}
	return records
}

// recallNICs gives the NICs the names that the inventory remembers. No network may exist yet.
// The result maps the drivers' names to those.
func (n *Node) recallNICs() map[string]string {
	cards := slices.Clone(n.host.NICs)
	var found []string
	for _, c := range cards {
		found = append(found, c.Name)
	}
	names, renamed := rememberedNames(found, n.drives.inventory().NICs,
		func(mac string) []int { return withMAC(cards, mac) },
		func(_ string, n int) string { return fmt.Sprint("eth", n) })
	enumerated := map[string]string{}
	for i := range cards {
		cards[i].Name, enumerated[found[i]] = names[i], names[i]
	}
	if len(renamed) > 0 {
		n.host.NICs = cards
		n.log.Warnf("the machine's NICs have changed, and those in ringo.yaml keep their names: %s", strings.Join(renamed, ", "))
	}
	return enumerated
}

// replaceMissingNICs logs the uplinks whose remembered NIC is missing, and keeps the node
// reachable wherever it would be without remembered names. A management network takes the NIC
// that the drivers now call so, if that is free. If another network has it, the two stay apart,
// and only the node's own port moves there.
func (n *Node) replaceMissingNICs(networks []*Network, enumerated map[string]string) {
	records := n.drives.inventory().NICs
	for _, w := range networks {
		var other *Network
		for _, name := range w.def.Uplinks {
			i := slices.IndexFunc(records, func(r nameRecord) bool { return r.Name == name })
			if _, err := findNIC(n.host.NICs, name); err == nil || i < 0 {
				continue
			}
			n.log.Errorf("network %s: %s was the NIC %s, which is missing; to use another NIC in its place, "+
				"write that NIC's name or address from nic list in ringo.yaml, and restart the node", w.Name, name, records[i].ID)
			card, err := findNIC(n.host.NICs, enumerated[name])
			if err != nil || !w.def.Own.Any() || !w.def.Has(bundle.RoleManagement) {
				continue
			}
			if user := slices.IndexFunc(networks, func(o *Network) bool { return slices.Contains(o.Uplinks, card.Name) }); user < 0 {
				w.addUplink(card)
				n.log.Warnf("network %s: uses %s (%s) in the place of %s, so that the node can be managed", w.Name, card.Name, card.MAC, name)
			} else if other == nil {
				other = networks[user]
			}
		}
		if other != nil && len(w.Uplinks) == 0 {
			w.ownVia = other
			n.log.Warnf("network %s: the node's own addresses use the uplinks of network %s, so that the node can be managed; VMs do not", w.Name, other.Name)
		}
	}
}
