package settings

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

const formerNamesKey = "former-names"

// formerNames returns the earlier names of a network, the latest first.
func formerNames(network *yaml.Node) (names []string) {
	for _, scalar := range scalarsOf(nonEmpty(value(network, formerNamesKey))) {
		for name := range strings.SplitSeq(scalar.Value, ",") {
			names = append(names, strings.TrimSpace(name))
		}
	}
	return names
}

// RenameNetwork gives a network a new name, and keeps the old one among its former names. All that names the network
// in t follows. It reports whether there is such a network.
func (t *Tree) RenameNetwork(from, to string) bool {
	_, d := findByName(value(t.top, "networks"), from)
	if d == nil {
		return false
	}
	names := formerNames(d)
	if !slices.Contains(names, from) { // else it stays in its place, since the last one is the network's first name
		names = slices.Insert(names, 0, from)
	}
	list := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for _, name := range names {
		list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name})
	}
	set(d, formerNamesKey, list)
	setText(value(d, "name"), to)
	t.FollowNetworkRenames()
	return true
}

// setText changes a scalar, and keeps its comments.
func setText(scalar *yaml.Node, text string) { scalar.Value, scalar.Tag = text, "!!str" }

// FollowNetworkRenames replaces the former names of networks by the present ones, in other networks and in the NICs
// of VMs. It reports whether that has changed anything.
func (t *Tree) FollowNetworkRenames() (changed bool) {
	networks, present := content(value(t.top, "networks")), map[string]string{}
	for _, d := range networks {
		for _, name := range formerNames(d) {
			present[name] = nameOf(d)
		}
	}
	for _, d := range networks { // a name that is in use is no former one; package bundle refuses that
		delete(present, nameOf(d))
	}
	if len(present) == 0 {
		return false
	}
	for _, d := range networks {
		changed = follow(value(d, "on"), present) || changed
		changed = follow(value(d, "nat-via"), present) || changed
	}
	for _, vm := range content(value(t.top, "vms")) {
		changed = followInNICs(vm, present) || changed
	}
	return changed
}

// WithNetworkNames returns a VM's definition whose NICs have other networks. present maps their names to the new
// ones. If no NIC has any of them, it returns definition itself.
func WithNetworkNames(definition []byte, present map[string]string) ([]byte, error) {
	top, err := read(definition)
	if err != nil || !followInNICs(top, present) {
		return definition, err
	}
	return write(top)
}

func followInNICs(vm *yaml.Node, present map[string]string) (changed bool) {
	for _, nic := range content(value(vm, "nics")) {
		changed = follow(value(nic, "network"), present) || changed
	}
	return changed
}

func follow(name *yaml.Node, present map[string]string) bool {
	if name == nil || name.Kind != yaml.ScalarNode || present[strings.TrimSpace(name.Value)] == "" {
		return false
	}
	setText(name, present[strings.TrimSpace(name.Value)])
	return true
}

// takeOverRenames renames a node's networks as the cluster has, so that each keeps its place and its node's own keys.
// If the node has a network of its own with the new name, the result has that name twice, and is refused.
func (s Shared) takeOverRenames(t *Tree) {
	own := value(t.top, "networks")
	for _, d := range content(value(s.top, "networks")) {
		_, namesake := findByName(own, nameOf(d))
		for _, name := range formerNames(d) {
			if _, had := findByName(own, name); had != nil && (marked(had) || namesake == nil) {
				setText(value(had, "name"), nameOf(d))
				break
			}
		}
	}
}

// successorOf returns the definition in a list that has a former name, or nil.
func successorOf(list *yaml.Node, name string) *yaml.Node {
	for _, d := range content(list) {
		if slices.Contains(formerNames(d), name) {
			return d
		}
	}
	return nil
}

// HasFormerName reports whether a network had a name before.
func (t *Tree) HasFormerName(name string) bool {
	return successorOf(value(t.top, "networks"), name) != nil
}

// PresentNetworkName returns the name of the network that had a name before, or else that name.
func (t *Tree) PresentNetworkName(name string) string {
	if d := successorOf(value(t.top, "networks"), name); d != nil {
		return nameOf(d)
	}
	return name
}
