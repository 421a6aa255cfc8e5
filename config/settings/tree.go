package settings

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/api/errcode"
	"ringo/internal/limits"
	"ringo/internal/yamltext"
)

// ErrText says that a text is not a YAML mapping.
var ErrText = errcode.Invalid.New("not a mapping of keys to values", "")

// Tree is a ringo.yaml.
type Tree struct{ top *yaml.Node }

// Read parses a text. An empty text gives an empty tree.
func Read(text []byte) (*Tree, error) {
	top, err := readMapping(text, yamltext.ConfigValues(text))
	if err != nil {
		return nil, err
	}
	return &Tree{top}, nil
}

// Empty returns the tree of an empty text.
func Empty() *Tree { return &Tree{&yaml.Node{Kind: yaml.MappingNode}} }

// read parses a definition into its top-level mapping.
func read(text []byte) (*yaml.Node, error) { return readMapping(text, limits.DefinitionValues) }

// readMapping parses a text of at most so many values into its top-level mapping.
func readMapping(text []byte, values int) (*yaml.Node, error) {
	if len(bytes.TrimSpace(text)) == 0 {
		return &yaml.Node{Kind: yaml.MappingNode}, nil
	}
	top, err := yamltext.Parse(text, values)
	if _, excess := errors.AsType[*yamltext.LimitError](err); excess {
		return nil, err
	} else if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrText, err)
	}
	if top.Kind != yaml.MappingNode {
		return nil, ErrText
	}
	return top, nil
}

// Get gives the definition with a name in a list such as vms, or nothing.
func (t *Tree) Get(list, name string) ([]byte, error) {
	_, at := findByName(value(t.top, list), name)
	if at == nil {
		return nil, nil
	}
	return write(at)
}

// Has reports whether a list has a definition.
func (t *Tree) Has(list, name string) bool {
	i, _ := findByName(value(t.top, list), name)
	return i >= 0
}

// AllNames returns the names of the definitions in a list.
func (t *Tree) AllNames(list string) (names []string) {
	for _, d := range content(value(t.top, list)) {
		names = append(names, nameOf(d))
	}
	return names
}

// Put replaces the definition that has the name, or adds one.
func (t *Tree) Put(list, name string, definition []byte) error {
	n, err := read(definition)
	if err != nil {
		return err
	}
	t.putAs(list, name, n)
	return nil
}

func (t *Tree) putAs(list, name string, n *yaml.Node) {
	all := value(t.top, list)
	if all == nil || all.Kind != yaml.SequenceNode {
		all = &yaml.Node{Kind: yaml.SequenceNode}
		set(t.top, list, all)
	}
	if i, _ := findByName(all, name); i >= 0 {
		all.Content[i] = n
		return
	}
	all.Style = 0 // [] becomes lines
	all.Content = append(all.Content, n)
}

// Set sets a key of a definition, which must exist.
func (t *Tree) Set(list, name, key, text string) {
	_, d := findByName(value(t.top, list), name)
	set(d, key, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text})
}

// SetIn sets a key in an entry of a list that a definition has, such as the mac of one of a
// VM's nics. The entry must exist.
func (t *Tree) SetIn(list, name, inner string, entry int, key, text string) {
	_, d := findByName(value(t.top, list), name)
	set(value(d, inner).Content[entry], key, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Style: yaml.DoubleQuotedStyle, Value: text})
}

// Names returns the names of the definitions at the given indexes of a list.
func (t *Tree) Names(list string, places []int) []string {
	all := value(t.top, list)
	var names []string
	for _, i := range places {
		if all != nil && i < len(all.Content) {
			names = append(names, nameOf(all.Content[i]))
		}
	}
	return names
}

// Delete takes a definition out, and says whether it was there.
func (t *Tree) Delete(list, name string) bool {
	all := value(t.top, list)
	i, _ := findByName(all, name)
	if i < 0 {
		return false
	}
	all.Content = append(all.Content[:i:i], all.Content[i+1:]...)
	return true
}

// value returns the value of a key in a mapping, or nil.
func value(m *yaml.Node, key string) *yaml.Node {
	for i := 0; i+1 < len(m.Content); i += 2 {
		if m.Content[i].Value == key {
			return m.Content[i+1]
		}
	}
	return nil
}

// set gives a key of a mapping a value.
func set(m *yaml.Node, key string, v *yaml.Node) {
	for i := 0; i+1 < len(m.Content); i += 2 {
		if m.Content[i].Value == key {
			m.Content[i+1] = v
			return
		}
	}
	m.Content = append(m.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: key}, v)
}

// findByName finds an element of a list by its key name.
func findByName(list *yaml.Node, name string) (int, *yaml.Node) {
	if list != nil && list.Kind == yaml.SequenceNode {
		for i, n := range list.Content {
			if nameOf(n) == name {
				return i, n
			}
		}
	}
	return -1, nil
}

// byName indexes the elements of a list as findByName finds them.
func byName(list *yaml.Node) map[string]*yaml.Node {
	all := map[string]*yaml.Node{}
	for _, n := range slices.Backward(content(list)) {
		all[nameOf(n)] = n
	}
	return all
}

// nameOf is the value of the key name; empty if there is none. Names are ASCII, and as in
// package bundle the spaces and curly quotes around a pasted one do not count.
func nameOf(n *yaml.Node) string {
	if n.Kind != yaml.MappingNode {
		return ""
	}
	if v := value(n, "name"); v != nil && v.Kind == yaml.ScalarNode {
		return strings.TrimFunc(v.Value, func(r rune) bool { return r <= ' ' || r > '~' })
	}
	return ""
}

// CopyDefinition copies a definition from another tree, or deletes it if that tree lacks it. A new definition is
// inserted before the ones that follow it in from, because the order of networks matters.
func (t *Tree) CopyDefinition(from *Tree, list, name string) {
	at, d := findByName(value(from.top, list), name)
	if d == nil {
		t.Delete(list, name)
		return
	}
	_, had := findByName(value(t.top, list), name)
	t.putAs(list, name, d)
	if had != nil {
		return
	}
	all, later := value(t.top, list), byName(&yaml.Node{Kind: yaml.SequenceNode, Content: value(from.top, list).Content[at+1:]})
	if i := slices.IndexFunc(all.Content, func(o *yaml.Node) bool { return later[nameOf(o)] != nil }); i >= 0 {
		all.Content = slices.Insert(all.Content[:len(all.Content)-1], i, d)
	}
}
