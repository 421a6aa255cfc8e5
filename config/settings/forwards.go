package settings

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// RenameForwardTarget changes the port forwards that lead to the VM from, so that they lead to the VM to. If to is
// empty, it removes them. It changes only the networks that wanted accepts, including their values for single nodes. It
// returns the changed networks.
func (t *Tree) RenameForwardTarget(from, to string, wanted func(network string) bool) (changed []string) {
	for _, network := range content(value(t.top, "networks")) {
		lists := []*yaml.Node{value(network, "forwards")}
		nodes := value(network, perNode)
		for _, node := range keys(nodes) {
			lists = append(lists, value(value(nodes, node.Value), "forwards"))
		}
		name := nameOf(network)
		for _, list := range lists {
			if !slices.ContainsFunc(scalarsOf(list), func(n *yaml.Node) bool { return leadsTo(n.Value, from) }) || !wanted(name) {
				continue
			}
			changed = append(changed, name)
			if to == "" {
				removeTarget(list, from)
				continue
			}
			for _, scalar := range scalarsOf(list) {
				scalar.Value = withTarget(scalar.Value, from, to)
			}
		}
	}
	return slices.Compact(changed)
}

// Forwards returns the forwards of a network. Those for all nodes have the key "". A node with a key has only its own.
func (t *Tree) Forwards(network string) map[string][]string {
	listOf := func(v *yaml.Node) (all []string) {
		for _, scalar := range scalarsOf(nonEmpty(v)) {
			for forward := range strings.SplitSeq(scalar.Value, ",") {
				all = append(all, strings.TrimSpace(forward))
			}
		}
		return all
	}
	_, d := findByName(value(t.top, "networks"), network)
	byNode := map[string][]string{"": listOf(value(d, "forwards"))}
	for _, node := range keys(nonEmpty(value(d, perNode))) {
		if own := value(forNode(d, node.Value), "forwards"); own != nil {
			byNode[node.Value] = listOf(own)
		}
	}
	return byNode
}

// scalarsOf returns the scalars of a value that is a scalar, a list of scalars, or nil.
func scalarsOf(v *yaml.Node) []*yaml.Node {
	switch {
	case v == nil:
		return nil
	case v.Kind == yaml.ScalarNode:
		return []*yaml.Node{v}
	}
	return v.Content
}

func leadsTo(forwards, vm string) bool { return withTarget(forwards, vm, "") != forwards }

// removeTarget removes the forwards to a VM from a list. An empty list stays, since for a single node it replaces the
// network's.
func removeTarget(list *yaml.Node, vm string) {
	if list.Kind == yaml.ScalarNode {
		forwards := strings.Split(list.Value, ",")
		*list = yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle, LineComment: list.LineComment}
		for _, forward := range forwards {
			list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: strings.TrimSpace(forward)})
		}
	}
	list.Content = slices.DeleteFunc(list.Content, func(n *yaml.Node) bool { return leadsTo(n.Value, vm) })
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
