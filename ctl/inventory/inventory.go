package inventory

import (
	"encoding/json"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	v1 "ringo/api/v1"
)

// Guest is a VM with its node, which is empty for an HA VM that no node runs.
type Guest struct {
	v1.VM
	Node string
}

// Inventory has hosts and their groups.
type Inventory struct {
	Hosts  map[string]map[string]any // variables, by host
	Groups map[string][]string       // hosts, by group
}

var (
	notInGroupName = regexp.MustCompile(`[^A-Za-z0-9_]`)
	notInName      = regexp.MustCompile(`[^A-Za-z0-9_.-]`)
)

// New makes the inventory. VMs of several nodes that share a name become the hosts NAME@NODE.
func New(guests []Guest) *Inventory {
	all := &Inventory{Hosts: map[string]map[string]any{}, Groups: map[string][]string{}}
	count := map[string]int{}
	for _, g := range guests {
		count[g.Name]++
	}
	for _, g := range guests {
		host, vars := notInName.ReplaceAllString(g.Name, "_"), variables(&g)
		if count[g.Name] > 1 && g.Node != "" {
			if vars["ansible_host"] == nil { // ssh would take the node for the host
				vars["ansible_host"] = host
			}
			host += "@" + notInName.ReplaceAllString(g.Node, "_")
		}
		all.Hosts[host] = vars
		groups := []string{"ringo", "state_" + g.State}
		if g.Node != "" {
			groups = append(groups, "node_"+g.Node)
		}
		for _, tag := range g.Latest().Tags {
			groups = append(groups, "tag_"+tag)
		}
		for _, name := range groups {
			name = notInGroupName.ReplaceAllString(name, "_")
			all.Groups[name] = append(all.Groups[name], host)
		}
	}
	return all
}

// MarshalJSON returns the answer to --list.
func (i *Inventory) MarshalJSON() ([]byte, error) {
	all := map[string]any{"_meta": map[string]any{"hostvars": i.Hosts}}
	for name, hosts := range i.Groups {
		all[name] = map[string]any{"hosts": slices.Compact(slices.Sorted(slices.Values(hosts)))}
	}
	return json.Marshal(all)
}

// text is a string that Ansible must not evaluate as a Jinja template, which could run commands on the
// control node.
type text string

// MarshalJSON implements json.Marshaler.
func (t text) MarshalJSON() ([]byte, error) {
	if notInName.MatchString(string(t)) {
		return json.Marshal(map[string]string{"__ansible_unsafe": string(t)})
	}
	return json.Marshal(string(t))
}

func variables(g *Guest) map[string]any {
	d, tags, reported := g.Latest(), []text{}, addresses(g.Addresses)
	for _, tag := range d.Tags {
		tags = append(tags, text(tag))
	}
	vars := map[string]any{
		"ringo_name": text(g.Name), "ringo_node": text(g.Node), "ringo_state": text(g.State), "ringo_ha": g.Protected,
		"ringo_tags": tags, "ringo_notes": text(d.Notes), "ringo_vcpus": d.VCPUs, "ringo_memory": d.Memory, "ringo_addresses": reported,
	}
	var configured []netip.Addr
	if c := g.Definition.CloudInit; c != nil {
		configured = addresses(c.Address)
		if c.User != "" {
			vars["ansible_user"] = text(c.User)
		}
	}
	// Prefer a configured address, because a guest can report another machine's
	// address.
	for _, list := range [][]netip.Addr{configured, reported} {
		if len(list) > 0 {
			vars["ansible_host"] = list[max(0, slices.IndexFunc(list, netip.Addr.Is4))]
			break
		}
	}
	return vars
}

// addresses returns the texts that are unicast addresses, without prefix lengths. A zone is free text, and
// a loopback address would be the control node.
func addresses(texts []string) []netip.Addr {
	all := []netip.Addr{}
	for _, s := range texts {
		s, _, _ = strings.Cut(s, "/")
		if a, err := netip.ParseAddr(s); err == nil && a.Zone() == "" && a.Unmap().IsGlobalUnicast() {
			all = append(all, a.Unmap())
		}
	}
	return all
}
