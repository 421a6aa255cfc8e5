package settings

import (
	"bytes"
	"crypto/rand"
	"slices"

	"go.yaml.in/yaml/v4"
)

// Text serializes the tree.
func (t *Tree) Text() ([]byte, error) { return write(t.top) }

// batch is how many entries of a long list are serialized at once. The library keeps 300 bytes for
// each value until it has written all, and needs twice that while its queue grows.
const batch = 16

func write(top *yaml.Node) ([]byte, error) {
	if len(top.Content) == 0 {
		return nil, nil
	}
	for i := 1; i < len(top.Content) && top.Style&yaml.FlowStyle == 0; i += 2 {
		if list := top.Content[i]; list.Kind == yaml.SequenceNode && list.Style&yaml.FlowStyle == 0 && len(list.Content) > 4*batch {
			return writeInBatches(top, i)
		}
	}
	return dump(top)
}

func dump(n *yaml.Node) ([]byte, error) { return yaml.Dump(n, yaml.WithLineWidth(-1)) }

// writeInBatches serializes a mapping whose Content[i] is a long list in block style. It first writes the mapping
// with a placeholder in place of the list's inner entries. It then serializes those entries in batches, and
// splices them in.
func writeInBatches(top *yaml.Node, i int) ([]byte, error) {
	mark, entries := newPlaceholder(), top.Content[i].Content
	text, err := write(mark.outline(top, i))
	if err != nil {
		return nil, err
	}
	head, tail := mark.cut(text)
	out := slices.Clone(head)
	for some := range slices.Chunk(entries[1:len(entries)-1], batch) {
		text, err := mark.dumpEntries(some...)
		if err != nil {
			return nil, err
		}
		out = append(out, text...)
	}
	return append(out, tail...), nil
}

// placeholder is an entry of a list that no user's text has.
type placeholder struct{ node *yaml.Node }

func newPlaceholder() placeholder {
	return placeholder{&yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: "x" + rand.Text()}}
}

// outline returns a mapping whose list Content[i] has the placeholder for all but its first and last entry.
func (p placeholder) outline(top *yaml.Node, i int) *yaml.Node {
	entries := top.Content[i].Content
	return withEntries(top, i, []*yaml.Node{entries[0], p.node, entries[len(entries)-1]})
}

// cut splits a text around the first line of the placeholder.
func (p placeholder) cut(text []byte) (before, after []byte) {
	before, after, _ = bytes.Cut(text, []byte(p.node.Value+"\n"))
	return before[:bytes.LastIndexByte(before, '\n')+1], after
}

// dumpEntries returns the lines of the given entries, as they would appear in the middle of a list.
func (p placeholder) dumpEntries(entries ...*yaml.Node) ([]byte, error) {
	text, err := dump(&yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{
		{Kind: yaml.ScalarNode, Value: "list"},
		{Kind: yaml.SequenceNode, Content: slices.Concat([]*yaml.Node{p.node}, entries, []*yaml.Node{p.node})},
	}})
	_, text = p.cut(text)
	text, _ = p.cut(text)
	return text, err
}

// withEntries returns a shallow copy of a mapping whose list Content[i] has other entries.
func withEntries(top *yaml.Node, i int, entries []*yaml.Node) *yaml.Node {
	next, list := *top, *top.Content[i]
	next.Content, list.Content = slices.Clone(top.Content), entries
	next.Content[i] = &list
	return &next
}
