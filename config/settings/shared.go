package settings

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
)

// sharedLists are the lists of ringo.yaml that a cluster can define, each with the keys that may differ
// from node to node.
var sharedLists = map[string][]string{
	"networks": {"uplinks", "bond", "lacp-rate", "bond-hash", "addresses", "gateway", "routes", "dns", "forwards"},
	"san":      {"initiator"},
	"pools":    {"device"},
	"shares":   {},

	"firewall-groups": {},
	"address-sets":    {},

	"backup-targets": {},
	"backup-jobs":    {},
	"alerts":         {},
	"logins":         {},
}

// sharedOrder lists the keys of sharedLists in a fixed order.
var sharedOrder = []string{"networks", "address-sets", "firewall-groups", "pools", "san", "shares", "backup-targets", "backup-jobs", "alerts", "logins"}

const (
	// perNode is the key of a shared definition that has such keys by the names of nodes.
	perNode = "nodes"
	// sharedMark is the comment by which a node knows what to delete when the cluster does.
	sharedMark = "# defined by the cluster"
)

// Shared holds the definitions that a cluster has for all its nodes. These are some lists of ringo.yaml, whose
// definitions may have per-node values under the key nodes, and some keys of the section node.
type Shared struct{ *Tree }

// ReadShared parses a text and checks its shape. The nodes check the values.
func ReadShared(text []byte) (Shared, error) {
	t, err := Read(text)
	if err != nil {
		return Shared{}, err
	}
	if err := plainOnly(t.top); err != nil {
		return Shared{}, err
	}
	for _, list := range keys(t.top) {
		all := nonEmpty(value(t.top, list.Value))
		switch {
		case list.Value == "node":
			if err := checkServices(all); err != nil {
				return Shared{}, err
			}
			continue
		case sharedLists[list.Value] == nil:
			return Shared{}, lineError(list, "found the key %s; a cluster defines %s, node", limits.Quote(list.Value), strings.Join(sharedOrder, ", "))
		case all != nil && all.Kind != yaml.SequenceNode:
			return Shared{}, lineError(all, "%s: expected a list", list.Value)
		case len(content(all)) > limits.SharedEntries:
			return Shared{}, lineError(all, "%s: %d entries, at most %d are allowed", list.Value, len(all.Content), limits.SharedEntries)
		}
		for _, d := range content(all) {
			if err := checkShared(list.Value, all, d); err != nil {
				return Shared{}, err
			}
		}
	}
	return Shared{t}, nil
}

func lineError(at *yaml.Node, format string, args ...any) error {
	return fmt.Errorf("line %d: %s", at.Line, fmt.Sprintf(format, args...))
}

// plainOnly refuses what would change its meaning when definitions are taken apart.
func plainOnly(n *yaml.Node) error {
	if n.Kind == yaml.AliasNode || n.Anchor != "" {
		return lineError(n, "anchors and aliases cannot be used here")
	}
	for i, c := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 0 && value(n, c.Value) != n.Content[i+1] {
			return lineError(c, "the key %q is there twice", c.Value)
		}
		if err := plainOnly(c); err != nil {
			return err
		}
	}
	return nil
}

func checkShared(list string, all, d *yaml.Node) error {
	if !isMapping(d) || nameOf(d) == "" {
		return lineError(d, "%s: expected a definition with a name", list)
	}
	if _, first := findByName(all, nameOf(d)); first != d {
		return lineError(d, "%s: %s is there twice", list, nameOf(d))
	}
	nodes := nonEmpty(value(d, perNode))
	if nodes != nil && len(sharedLists[list]) == 0 {
		return lineError(nodes, "%s: %s is the same on all nodes", list, nameOf(d))
	}
	if nodes != nil && !isMapping(nodes) {
		return lineError(nodes, "%s: expected the names of nodes, each with its keys", perNode)
	}
	for _, node := range keys(nodes) {
		own := value(nodes, node.Value)
		if !isMapping(own) {
			return lineError(own, "%s: %s: expected keys, such as %s", perNode, node.Value, sharedLists[list][0])
		}
		for _, k := range keys(own) {
			if !slices.Contains(sharedLists[list], k.Value) {
				return lineError(k, "%s is the same on all nodes; they may differ in %s", k.Value, strings.Join(sharedLists[list], ", "))
			}
		}
	}
	return nil
}

// CheckNodes refuses the name of a node that is no member, which would leave the real one without its
// keys. The names in the last text stay valid, since their nodes may have left since.
func (s Shared) CheckNodes(members []string, last Shared) error {
	had := last.nodes()
	for _, node := range s.nodes() {
		if !slices.Contains(members, node.Value) && !slices.ContainsFunc(had, func(o *yaml.Node) bool { return o.Value == node.Value }) {
			return lineError(node, "the cluster has no node %q", node.Value)
		}
	}
	return nil
}

// nodes are the places that name a node.
func (s Shared) nodes() (all []*yaml.Node) {
	for _, list := range sharedOrder {
		for _, d := range content(value(s.top, list)) {
			all = append(all, keys(nonEmpty(value(d, perNode)))...)
		}
	}
	return all
}

// Render brings a node's ringo.yaml in line. Keys that may differ stay as they are there, unless the
// cluster gives them; an empty value removes one. A pool without a device for the node is none of that node's.
func (s Shared) Render(t *Tree, node string) {
	s.takeOverRenames(t)
	s.render(t, node, sharedOrder)
	t.FollowNetworkRenames()
	s.renderServices(t)
}

// RenderFirewall copies only the cluster's address sets and firewall groups into t.
func (s Shared) RenderFirewall(t *Tree) { s.render(t, "", []string{"address-sets", "firewall-groups"}) }

func (s Shared) render(t *Tree, node string, lists []string) {
	for _, list := range lists {
		var defined []string
		for _, d := range content(value(s.top, list)) {
			_, had := findByName(value(t.top, list), nameOf(d))
			if own := renderedOrKept(d, had, node, sharedLists[list]); list != "pools" || value(own, "device") != nil {
				t.putAs(list, nameOf(d), own)
				t.top.Style, value(t.top, list).Style = 0, 0 // flow style has no place for comments
				defined = append(defined, nameOf(d))
			}
		}
		for _, d := range content(value(t.top, list)) {
			if marked(d) && !slices.Contains(defined, nameOf(d)) {
				t.Delete(list, nameOf(d))
			}
		}
		if list == "firewall-groups" { // the order of the groups is the order in which their rules apply
			putInOrder(value(t.top, list), defined)
		}
	}
}

// putInOrder reorders the named definitions in list to match the order of names. Other definitions keep their
// positions.
func putInOrder(list *yaml.Node, names []string) {
	all, next := byName(list), 0
	for i, d := range content(list) {
		if slices.Contains(names, nameOf(d)) && next < len(names) {
			list.Content[i] = all[names[next]]
			next++
		}
	}
}

// rendered is a shared definition for one node, which has had another or nil.
func rendered(d, had *yaml.Node, node string, differing []string) *yaml.Node {
	own := &yaml.Node{Kind: yaml.MappingNode}
	take := func(from *yaml.Node, wanted func(key string) bool) {
		for _, k := range keys(from) {
			switch v := value(from, k.Value); {
			case !wanted(k.Value):
			case nonEmpty(v) == nil:
				unset(own, k.Value)
			default:
				set(own, k.Value, v)
			}
		}
	}
	set(own, "name", &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: nameOf(d), LineComment: sharedMark})
	take(had, func(key string) bool { return slices.Contains(differing, key) })
	take(d, func(key string) bool { return key != perNode && key != "name" })
	take(forNode(d, node), func(string) bool { return true })
	return own
}

// forNode are the keys that a shared definition has for one node, or nil.
func forNode(d *yaml.Node, node string) *yaml.Node {
	if nodes := value(d, perNode); isMapping(nodes) {
		return value(nodes, node)
	}
	return nil
}

func marked(d *yaml.Node) bool {
	return markOf(d) == sharedMark || strings.HasPrefix(markOf(d), repairMark)
}

// Unmark makes what Render has defined the node's own, and reports whether there was any.
func (t *Tree) Unmark() (found bool) {
	for _, k := range t.markedServices() {
		k.HeadComment, found = "", true
	}
	for list := range sharedLists {
		for _, d := range content(value(t.top, list)) {
			if marked(d) {
				value(d, "name").LineComment, found = "", true
			}
		}
	}
	return found
}

// Line is where a key of a definition comes from for a node; without the key, the definition's; 0
// without that.
func (s Shared) Line(list, name, node, key string) int {
	_, d := findByName(value(s.top, list), name)
	if d == nil {
		return 0
	}
	for _, k := range slices.Concat(keys(forNode(d, node)), keys(d)) {
		if k.Value == key {
			return k.Line
		}
	}
	return d.Line
}
