package settings

import (
	"bytes"
	"hash/maphash"
	"slices"
	"sync/atomic"

	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
	"ringo/internal/yamltext"
)

// Index is an immutable Tree that keeps the text of each definition of one list, so that a change of
// one definition serializes no other. Derived indexes share the unchanged nodes.
type Index struct {
	tree    *Tree
	at      int // of the list in the top mapping's Content
	mark    placeholder
	entries []*indexed
	hashes  []uint32 // of the entries' names, so that find scans without a cache miss per entry
	text    [][]byte // in pieces, which are cut at the ends of lines

	// inner is the piece of text with all entries but the first and the last; nil if there is none.
	inner  *growingText
	values int // of all entries
	total  int // the values of text
}

// growingText is a text with the unused end of its array. The first text that continues it takes that end, so that
// adding many definitions does not copy the others each time.
type growingText struct {
	text  []byte
	taken atomic.Bool
}

// with returns the text continued by entries. t may be nil, and stays as it is.
func (t *growingText) with(entries []*indexed) *growingText {
	if t != nil && len(entries) == 0 {
		return t
	}
	var text []byte
	if t != nil {
		text = t.text
		if t.taken.Swap(true) {
			text = slices.Clip(text)
		}
	}
	size := 0
	for _, e := range entries {
		size += len(e.text)
	}
	text = slices.Grow(text, size)
	for _, e := range entries {
		text = append(text, e.text...)
	}
	return &growingText{text: text}
}

// indexed is a serialized definition.
type indexed struct {
	name   string
	text   []byte
	values int // an upper bound
}

// Index indexes a list, after which t must not be changed. It returns nil unless the list is in block style.
func (t *Tree) Index(list string) *Index {
	all := value(t.top, list)
	if all == nil || all.Kind != yaml.SequenceNode || (all.Style|t.top.Style)&yaml.FlowStyle != 0 {
		return nil
	}
	x := &Index{tree: t, at: slices.Index(t.top.Content, all), mark: newPlaceholder()}
	for _, n := range all.Content {
		e, err := x.serialize(n)
		if err != nil {
			return nil
		}
		x.entries, x.values = append(x.entries, e), x.values+e.values
		x.hashes = append(x.hashes, hashOf(e.name))
	}
	return x
}

func (x *Index) serialize(n *yaml.Node) (*indexed, error) {
	text, err := x.mark.dumpEntries(n)
	return &indexed{nameOf(n), bytes.Clone(text), yamltext.Count(text, limits.ConfigBytes)}, err
}

var seed = maphash.MakeSeed()

func hashOf(name string) uint32 { return uint32(maphash.String(seed, name)) }

func (x *Index) find(name string) int {
	want := hashOf(name)
	for i, hash := range x.hashes {
		if hash == want && x.entries[i].name == name {
			return i
		}
	}
	return -1
}

// With returns an index in which a definition is as another tree has it, or is deleted if that has none.
// from must not be changed afterwards. The result is nil if only a parse of the whole text can tell
// whether it is valid.
func (x *Index) With(name string, from *Tree) *Index {
	list, nodes := x.tree.top.Content[x.at-1].Value, x.tree.top.Content[x.at].Content
	var node []*yaml.Node
	var entry []*indexed
	var hash []uint32
	switch all := content(value(from.top, list)); {
	case len(all) > 1 || len(all) == 1 && nameOf(all[0]) != name:
		return nil
	case len(all) == 1:
		e, err := x.serialize(all[0])
		if err != nil {
			return nil
		}
		node, entry, hash = all, []*indexed{e}, []uint32{hashOf(name)}
	}
	start, end := len(nodes), len(nodes)
	if i := x.find(name); i >= 0 {
		start, end = i, i+1
	}
	next := &Index{
		tree: &Tree{withEntries(x.tree.top, x.at, slices.Concat(nodes[:start], node, nodes[end:]))},
		at:   x.at, mark: x.mark, entries: slices.Concat(x.entries[:start], entry, x.entries[end:]),
		hashes: slices.Concat(x.hashes[:start], hash, x.hashes[end:]),
	}
	next.values = x.values - valuesOf(x.entries[start:end]) + valuesOf(entry)
	var known *growingText
	rest := next.entries[min(1, len(next.entries)):]
	if last := len(x.entries) - 1; x.inner != nil && start >= last && entry != nil {
		known, rest = x.inner, next.entries[last:]
	}
	if !next.join(known, rest) {
		return nil
	}
	return next
}

func valuesOf(entries []*indexed) (n int) {
	for _, e := range entries {
		n += e.values
	}
	return n
}

// join assembles x.text, and reports whether it is within the limits of Read. known is the text, already joined,
// of the entries after the first and before rest.
//
// The outline carries the comments at both ends of the list. join parses it again, because the YAML library
// misplaces some comments.
func (x *Index) join(known *growingText, rest []*indexed) bool {
	outline, n := x.tree.top, len(x.entries)
	if n > 2 {
		outline = x.mark.outline(outline, x.at)
	}
	text, err := write(outline)
	if err != nil {
		return false
	}
	if back, err := Read(text); err != nil || !sameValues(back.top, outline) {
		return false
	}
	x.text = [][]byte{text}
	x.total = yamltext.Count(text, limits.ConfigBytes)
	if n <= 2 {
		return true
	}
	head, tail := x.mark.cut(text)
	x.inner = known.with(rest[:len(rest)-1])
	x.text = [][]byte{head, slices.Clip(x.inner.text), tail}
	x.total += x.values - x.entries[0].values - x.entries[n-1].values
	return x.total <= yamltext.ConfigValuesOfSize(len(head)+len(x.inner.text)+len(tail))
}

// sameValues compares two nodes without their tags, which the library removes from a node that it serializes.
func sameValues(a, b *yaml.Node) bool {
	return a.Kind == b.Kind && a.Value == b.Value && slices.EqualFunc(a.Content, b.Content, sameValues)
}

// Tree returns the tree, which must not be changed.
func (x *Index) Tree() *Tree { return x.tree }

// Text returns the text of an index that With has made, in pieces that are cut at the ends of lines. They must not be
// changed.
func (x *Index) Text() [][]byte { return x.text }

// Values returns an upper bound of the values in Text.
func (x *Index) Values() int { return x.total }

// Get returns the text of the named definition in the indexed list, or nil if
// there is none.
func (x *Index) Get(name string) ([]byte, error) {
	i := x.find(name)
	if i < 0 {
		return nil, nil
	}
	return write(x.tree.top.Content[x.at].Content[i])
}

// Only returns a text that has the list with one definition and nothing else; nil if there is no such definition.
func (x *Index) Only(name string) []byte {
	i := x.find(name)
	if i < 0 {
		return nil
	}
	return append([]byte(x.tree.top.Content[x.at-1].Value+":\n"), x.entries[i].text...)
}
