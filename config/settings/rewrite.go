package settings

import (
	"slices"

	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
	"ringo/internal/yamltext"
)

// Rewrite returns a definition that means the same as next, and is as close to last as it can be: it
// has last's order, spelling and comments, and none of next's keys that only state a default. same
// reports whether a text means the same as next. last may be empty. The keys in keep stay.
func Rewrite(last, next []byte, same func([]byte) bool, keep ...string) ([]byte, error) {
	was, err := read(last)
	if err != nil {
		return nil, err
	}
	top, err := read(next)
	if err != nil {
		return nil, err
	}
	r := rewriter{top, same, keep, rewriteWork}
	r.mapping(was, top)
	return write(top)
}

// Each attempt writes and parses the whole definition, so the total work is limited. An attempt costs the bytes of
// the text, plus valueWork for each value. A large definition may therefore keep keys that merely state a default.
const (
	rewriteWork = 12 << 20
	valueWork   = 256
)

type rewriter struct {
	top  *yaml.Node
	same func([]byte) bool
	keep []string
	left int // of rewriteWork
}

// try gives n other content, if that leaves the meaning.
func (r *rewriter) try(n *yaml.Node, content []*yaml.Node) bool {
	if r.left <= 0 {
		return false
	}
	before := n.Content
	n.Content = content
	text, err := write(r.top)
	r.left -= len(text) + valueWork*yamltext.Count(text, limits.DefinitionValues)
	if err == nil && r.same(text) {
		return true
	}
	n.Content = before
	return false
}

// value rewrites parent.Content[i]. was is nil if the last text has nothing there.
func (r *rewriter) value(was, parent *yaml.Node, i int) {
	n := parent.Content[i]
	if was != nil {
		if equal(was, n) {
			parent.Content[i] = was
			return
		}
		if r.left > 0 && r.try(parent, slices.Replace(slices.Clone(parent.Content), i, i+1, was)) {
			return
		}
		n.HeadComment, n.LineComment, n.FootComment = was.HeadComment, was.LineComment, was.FootComment
	}
	if was == nil || was.Kind != n.Kind {
		was = &yaml.Node{Kind: n.Kind}
	} else if n.Kind != yaml.ScalarNode && len(was.Content) > 0 {
		n.Style = was.Style
	}
	switch n.Kind {
	case yaml.MappingNode:
		r.mapping(was, n)
	case yaml.SequenceNode:
		for j := range n.Content {
			var entry *yaml.Node
			if j < len(was.Content) {
				entry = was.Content[j]
			}
			r.value(entry, n, j)
		}
	}
}

func (r *rewriter) mapping(was, n *yaml.Node) {
	var ordered []*yaml.Node
	for _, k := range union(keys(was), keys(n)) {
		if v := value(n, k.Value); v != nil {
			ordered = append(ordered, k, v)
		}
	}
	n.Content, n.HeadComment = ordered, was.HeadComment
	for at, k := range keys(was) { // restore keys that state a default, which next omits
		if value(n, k.Value) == nil {
			r.try(n, slices.Insert(slices.Clone(n.Content), min(2*at, len(n.Content)), k, value(was, k.Value)))
		}
	}
	for i := len(n.Content) - 1; i > 0; i -= 2 {
		key := n.Content[i-1].Value
		old := value(was, key)
		if old == nil && !slices.Contains(r.keep, key) && r.try(n, slices.Concat(n.Content[:i-1], n.Content[i+1:])) {
			continue
		}
		r.value(old, n, i)
	}
}
