package settings

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// RenameForwardTarget changes the port forwards that lead to the VM from, so that they lead to the VM to. It changes
// only the networks that wanted accepts, including their values for single nodes. It returns the changed networks.
func (t *Tree) RenameForwardTarget(from, to string, wanted func(network string) bool) (changed []string) {
	for _, network := range content(value(t.top, "networks")) {
		lists := []*yaml.Node{value(network, "forwards")}
		nodes := value(network, perNode)
		for _, node := range keys(nodes) {
			lists = append(lists, value(value(nodes, node.Value), "forwards"))
		}
		name := nameOf(network)
		for _, scalar := range scalarsOf(lists) {
			if text := withTarget(scalar.Value, from, to); text != scalar.Value && wanted(name) {
				scalar.Value = text
				changed = append(changed, name)
			}
		}
	}
	return slices.Compact(changed)
}

// scalarsOf returns the scalars of values that are each a scalar, a list of scalars, or nil.
func scalarsOf(values []*yaml.Node) (all []*yaml.Node) {
	for _, v := range values {
		if v != nil && v.Kind == yaml.ScalarNode {
			all = append(all, v)
		} else if v != nil {
			all = append(all, v.Content...)
		}
	}
	return all
}

// withTarget replaces a target in a text of forwards such as "tcp/80=web, tcp/2222=web:22". The rest keeps its spelling.
func withTarget(text, from, to string) string {
	parts := strings.Split(text, "=")
	for i := 1; i < len(parts); i++ {
		target := strings.TrimSpace(parts[i])
		if end := strings.IndexAny(target, ":, \t\n"); end >= 0 {
			target = target[:end]
		}
		if target == from {
			parts[i] = strings.Replace(parts[i], from, to, 1)
		}
	}
	return strings.Join(parts, "=")
}
