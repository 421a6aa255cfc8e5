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

// writeInBatches is dump for a mapping whose Content[i] is a long list in block style. The mapping is
// written with a placeholder for the inner entries, and each batch of those between two placeholders.
func writeInBatches(top *yaml.Node, i int) ([]byte, error) {
	mark := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: "x" + rand.Text()}
	aroundMark := func(text []byte) (before, after []byte) {
		before, after, _ = bytes.Cut(text, []byte(mark.Value+"\n"))
		return before[:bytes.LastIndexByte(before, '\n')+1], after
	}
	outline, list, entries := *top, *top.Content[i], top.Content[i].Content
	outline.Content = slices.Replace(slices.Clone(top.Content), i, i+1, &list)
	list.Content = []*yaml.Node{entries[0], mark, entries[len(entries)-1]}
	text, err := write(&outline)
	if err != nil {
		return nil, err
	}
	head, tail := aroundMark(text)
	out := slices.Clone(head)
	for some := range slices.Chunk(entries[1:len(entries)-1], batch) {
		text, err := dump(&yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{
			{Kind: yaml.ScalarNode, Value: "list"},
			{Kind: yaml.SequenceNode, Content: slices.Concat([]*yaml.Node{mark}, some, []*yaml.Node{mark})},
		}})
		if err != nil {
			return nil, err
		}
		_, text = aroundMark(text)
		text, _ = aroundMark(text)
		out = append(out, text...)
	}
	return append(out, tail...), nil
}
