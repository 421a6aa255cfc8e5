package settings

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Difference is a definition or a key in which a node differs from its bundle.
type Difference struct {
	Where string // vms web, node.loglevel
	// Both says that the bundle has changed it as well, and that the bundle's change is ignored.
	Both bool
}

// Merge is a three-way merge of the node's text and a new bundle's, which both derive from base. In
// a conflict the node wins.
func Merge(base, node, bundle *Tree) (*Tree, []Difference) {
	m := merger{}
	top := m.mapping("", base.top, node.top, bundle.top)
	return &Tree{top}, m.found
}

type merger struct{ found []Difference }

// pick merges one value. An argument is nil if that side lacks the value.
func (m *merger) pick(where string, base, node, bundle *yaml.Node) *yaml.Node {
	switch {
	case equal(node, bundle):
		return bundle
	case equal(node, base):
		return bundle
	}
	m.found = append(m.found, Difference{where, !equal(base, bundle)})
	return node
}

// mapping merges key by key, in the order of the bundle, then of the node.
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

// list merges two lists of named definitions. A missing list counts as empty.
func (m *merger) list(key string, base, node, bundle *yaml.Node) *yaml.Node {
	out := &yaml.Node{Kind: yaml.SequenceNode}
	if bundle != nil {
		out.HeadComment, out.FootComment = bundle.HeadComment, bundle.FootComment
	}
	order := content(bundle)
	if key == "networks" {
		order = withSuccessors(order, node)
	}
	for _, n := range union(order, content(node)) {
		name := nameOf(n)
		_, b := findByName(base, name)
		_, mine := findByName(node, name)
		_, theirs := findByName(bundle, name)
		if v := m.pick(key+" "+name, b, mine, theirs); v != nil {
			out.Content = append(out.Content, v)
		}
	}
	return out
}

// withSuccessors returns a bundle's networks, each followed by the one to which the node has renamed it. The order of
// networks matters, so a rename must not move one to the end.
func withSuccessors(networks []*yaml.Node, ofNode *yaml.Node) (all []*yaml.Node) {
	for _, d := range networks {
		all = union(all, []*yaml.Node{d})
		if renamed := successorOf(ofNode, nameOf(d)); renamed != nil {
			all = union(all, []*yaml.Node{renamed})
		}
	}
	return all
}

func isMapping(n *yaml.Node) bool { return n != nil && n.Kind == yaml.MappingNode }

// isList reports whether n is a list of definitions with names and other may be one.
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
	for i := 0; i+1 < len(content(m)); i += 2 {
		list = append(list, m.Content[i])
	}
	return list
}

// union returns the nodes of a, followed by the nodes of b that a lacks. Nodes are compared by name or value.
func union(a, b []*yaml.Node) []*yaml.Node {
	id := func(n *yaml.Node) string { return cmp.Or(n.Value, nameOf(n)) }
	out, has := slices.Clone(a), make(map[string]bool, len(a))
	for _, n := range a {
		has[id(n)] = true
	}
	for _, n := range b {
		if !has[id(n)] {
			out = append(out, n)
		}
	}
	return out
}

// equal compares two nodes, ignoring comments, quotes and the order of keys.
func equal(a, b *yaml.Node) bool {
	if a == nil || b == nil {
		return a == b
	}
	if a.ShortTag() != b.ShortTag() || a.Value != b.Value || len(a.Content) != len(b.Content) || isMapping(a) != isMapping(b) {
		return false
	}
	if !isMapping(a) {
		return slices.EqualFunc(a.Content, b.Content, equal)
	}
	return slices.EqualFunc(sortedPairs(a), sortedPairs(b), func(x, y []*yaml.Node) bool { return slices.EqualFunc(x, y, equal) })
}

// sortedPairs returns the keys of a mapping with their values, in the order of the keys.
func sortedPairs(m *yaml.Node) [][]*yaml.Node {
	return slices.SortedStableFunc(slices.Chunk(m.Content, 2), func(x, y []*yaml.Node) int { return strings.Compare(x[0].Value, y[0].Value) })
}
