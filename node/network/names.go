package network

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/node/inventory"
)

// withMAC gives the indexes of the NICs that have an address.
func withMAC(nics []NIC, mac string) (all []int) {
	for i := range nics {
		if nics[i].MAC.String() == mac {
			all = append(all, i)
		}
	}
	return all
}

// Track records which NICs the enumerated uplinks mean, and forgets the other names.
func (m *Manager) Track(records []inventory.Name, networks []bundle.Network) []inventory.Name {
	nics := m.NICs()
	var uplinks []string
	for _, w := range networks {
		uplinks = append(uplinks, w.Uplinks...)
	}
	records = slices.DeleteFunc(records, func(r inventory.Name) bool { return !slices.Contains(uplinks, r.Name) })
	for i, c := range nics {
		if slices.Contains(uplinks, c.Name) && !slices.ContainsFunc(records, func(r inventory.Name) bool { return r.Name == c.Name }) {
			all := withMAC(nics, c.MAC.String())
			records = append(records, inventory.Name{Name: c.Name, ID: c.MAC.String(), Index: slices.Index(all, i), Count: len(all)})
		}
	}
	return records
}

// AddNIC adds a NIC that has appeared after the node was made, and returns its name: the one that records
// have for its address, or else the next after all others. Networks that lack it as an uplink take it.
func (m *Manager) AddNIC(c NIC, records []inventory.Name) string {
	m.changing.Lock()
	defer m.changing.Unlock()
	nics := m.NICs()
	used := func(name string) bool { return slices.ContainsFunc(nics, func(o NIC) bool { return o.Name == name }) }
	if i := slices.IndexFunc(records, func(r inventory.Name) bool { return r.ID == c.MAC.String() && !used(r.Name) }); i >= 0 {
		c.Name = records[i].Name
	}
	for n := len(nics); c.Name == ""; n++ {
		if name := fmt.Sprint("eth", n); !used(name) && !slices.ContainsFunc(records, func(r inventory.Name) bool { return r.Name == name }) {
			c.Name = name
		}
	}
	all := append(slices.Clip(nics), c)
	m.nics.Store(&all)
	var list []bundle.Network
	for _, w := range m.List() {
		list = append(list, w.def)
	}
	if list != nil {
		next, _ := newNetworks(list, all, m.List()) // what else is missing was logged before
		if err := m.replace(next); err != nil {
			m.env.Log.Errorf("%v", err)
		}
	}
	return c.Name
}

// restoreNames gives the NICs the names that the inventory remembers. No network may exist yet.
// The result maps the drivers' names to those.
func (m *Manager) restoreNames(records []inventory.Name) map[string]string {
	nics := slices.Clone(m.NICs())
	var found []string
	for _, c := range nics {
		found = append(found, c.Name)
	}
	names, renamed := inventory.AssignNames(found, records,
		func(mac string) []int { return withMAC(nics, mac) },
		func(_ string, n int) string { return fmt.Sprint("eth", n) })
	enumerated := map[string]string{}
	for i := range nics {
		nics[i].Name, enumerated[found[i]] = names[i], names[i]
	}
	if len(renamed) > 0 {
		m.nics.Store(&nics)
		m.env.Log.Warnf("the machine's NICs have changed, and those in ringo.yaml keep their names: %s", strings.Join(renamed, ", "))
	}
	return enumerated
}

// replaceMissingNICs logs the uplinks whose remembered NIC is missing, and keeps the node
// reachable wherever it would be without remembered names. A management network takes the NIC
// that the drivers now call so, if that is free. If another network has it, the two stay apart,
// and only the node's own port moves there.
func (m *Manager) replaceMissingNICs(networks []*Network, records []inventory.Name, enumerated map[string]string) {
	for _, w := range networks {
		var other *Network
		for _, name := range w.def.Uplinks {
			i := slices.IndexFunc(records, func(r inventory.Name) bool { return r.Name == name })
			if _, err := findNIC(m.NICs(), name); err == nil || i < 0 {
				continue
			}
			m.env.Log.Errorf("network %s: %s was the NIC %s, which is missing; to use another NIC in its place, "+
				"write that NIC's name or address from nic list in ringo.yaml", w.Name, name, records[i].ID)
			nic, err := findNIC(m.NICs(), enumerated[name])
			if err != nil || !carries(networks, w, bundle.RoleManagement) {
				continue
			}
			if user := slices.IndexFunc(networks, func(o *Network) bool { return slices.Contains(o.Uplinks, nic.Name) }); user < 0 {
				w.addNIC(nic)
				m.env.Log.Warnf("network %s: uses %s (%s) instead of %s, so that the node can be managed", w.Name, nic.Name, nic.MAC, name)
			} else if other == nil {
				other = networks[user]
			}
		}
		if other != nil && len(w.Uplinks) == 0 {
			w.ownVia = other
			m.env.Log.Warnf("network %s: the node's own addresses use the uplinks of network %s, so that the node can be managed; VMs do not", w.Name, other.Name)
		}
	}
}
