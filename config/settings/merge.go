package settings

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Difference is a definition or a key that a node has otherwise than its bundle.
type Difference struct {
	Where string // vms web, node.loglevel
	// Both says that the bundle has changed it as well, and that this change does not
	// count.
	Both bool
}

// Merge joins what was made of base on the node with what was made of it in a new
// bundle. What only one side has changed is as there, what both have as on the node.
func Merge(base, node, bundle *Tree) (*Tree, []Difference) {
	m := merger{}
	top := m.mapping("", base.top, node.top, bundle.top)
	return &Tree{top}, m.found
}

type merger struct{ found []Difference }

// pick chooses between three values of one thing, each nil if it is not there.
func (m *merger) pick(where string, base, node, bundle *yaml.Node) *yaml.Node {
	switch {
	case same(node, bundle):
		return bundle
	case same(node, base):
		return bundle
	}
	m.found = append(m.found, Difference{where, !same(base, bundle)})
	return node
}

// mapping joins key by key, in the order of the bundle, then of the node.
func (m *merger) mapping(prefix string, base, node, bundle *yaml.Node) *yaml.Node {
	out := &yaml.Node{Kind: yaml.MappingNode, HeadComment: bundle.HeadComment, FootComment: bundle.FootComment}
	for _, key := range union(keys(bundle), keys(node)) {
		b, n, t := value(base, key.Value), value(node, key.Value), value(bundle, key.Value)
		var v *yaml.Node
		switch {
		case isList(n, t) || isList(t, n):
			v = m.list(key.Value, b, n, t)
		case isMapping(n) && isMapping(t):
			if !isMapping(b) {
				b = &yaml.Node{Kind: yaml.MappingNode}
			}
			v = m.mapping(prefix+key.Value+".", b, n, t)
		default:
			v = m.pick(prefix+key.Value, b, n, t)
		}
		if v != nil {
			out.Content = append(out.Content, key, v)
		}
	}
	return out
}

// list joins two lists of named definitions. A list that is not there has none.
func (m *merger) list(key string, base, node, bundle *yaml.Node) *yaml.Node {
	out := &yaml.Node{Kind: yaml.SequenceNode}
	if bundle != nil {
		out.HeadComment, out.FootComment = bundle.HeadComment, bundle.FootComment
	}
	for _, n := range union(content(bundle), content(node)) {
		name := nameOf(n)
		_, b := named(base, name)
		_, mine := named(node, name)
		_, theirs := named(bundle, name)
		if v := m.pick(key+" "+name, b, mine, theirs); v != nil {
			out.Content = append(out.Content, v)
		}
	}
	return out
}

func isMapping(n *yaml.Node) bool { return n != nil && n.Kind == yaml.MappingNode }

// isList tells whether n is a list of definitions with names and other may be one.
func isList(n, other *yaml.Node) bool {
	return n != nil && n.Kind == yaml.SequenceNode && len(n.Content) > 0 &&
		!slices.ContainsFunc(n.Content, func(e *yaml.Node) bool { return nameOf(e) == "" }) &&
		(other == nil || other.Kind == yaml.SequenceNode && !slices.ContainsFunc(other.Content, func(e *yaml.Node) bool { return nameOf(e) == "" }))
}

func content(n *yaml.Node) []*yaml.Node {
	if n == nil {
		return nil
	}
	return n.Content
}

func keys(m *yaml.Node) []*yaml.Node {
	var list []*yaml.Node
	for i := 0; i+1 < len(m.Content); i += 2 {
		list = append(list, m.Content[i])
	}
	return list
}

// union gives the nodes of a and then those of b that a has not, by name or value.
func union(a, b []*yaml.Node) []*yaml.Node {
	id := func(n *yaml.Node) string { return cmp.Or(n.Value, nameOf(n)) }
	out := slices.Clone(a)
	for _, n := range b {
		if !slices.ContainsFunc(a, func(o *yaml.Node) bool { return id(o) == id(n) }) {
			out = append(out, n)
		}
	}
	return out
}

// same compares what two nodes say: comments, quotes and the order of keys do not
// count.
func same(a, b *yaml.Node) bool {
	if a == nil || b == nil {
		return a == b
	}
	return plain(a) == plain(b)
}

// plain writes a node so that equal ones are equal texts.
func plain(n *yaml.Node) string {
	var parts []string
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			parts = append(parts, plain(n.Content[i])+plain(n.Content[i+1]))
		}
		slices.Sort(parts)
	case yaml.SequenceNode:
		for _, e := range n.Content {
			parts = append(parts, plain(e))
		}
	default:
		return quote(n.ShortTag()) + quote(n.Value)
	}
	return quote(n.ShortTag() + strings.Join(parts, ""))
}

// quote marks where a text ends, whatever it holds.
func quote(s string) string {
	return strings.ReplaceAll(strings.ReplaceAll(s, "%", "%1"), ";", "%2") + ";"
}
