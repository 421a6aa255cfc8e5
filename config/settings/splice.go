package settings

import (
	"fmt"
	"slices"
	"strconv"

	"go.yaml.in/yaml/v4"
)

// CopyKeys copies the named keys from one definition to another. A key that from lacks is removed.
func CopyKeys(definition, from []byte, names ...string) ([]byte, error) {
	top, err := read(definition)
	if err != nil {
		return nil, err
	}
	other, err := read(from)
	if err != nil {
		return nil, err
	}
	for _, key := range names {
		if v := value(other, key); v != nil {
			set(top, key, v)
		} else if i := slices.Index(top.Content, value(top, key)); i > 0 {
			top.Content = slices.Delete(top.Content, i-1, i+1)
		}
	}
	return write(top)
}

// RemoveEntry removes an entry of a list that a definition has, such as one of a VM's disks.
func RemoveEntry(definition []byte, list string, entry int) ([]byte, error) {
	top, err := read(definition)
	if err != nil {
		return nil, err
	}
	all := value(top, list)
	if entry >= len(content(all)) {
		return nil, fmt.Errorf("%w: it has no %s[%d]", ErrText, list, entry)
	}
	all.Content = slices.Delete(all.Content, entry, entry+1)
	return write(top)
}

// CopyEntry inserts an entry of another definition's list at a position of the same list.
func CopyEntry(definition, from []byte, list string, entry, at int) ([]byte, error) {
	top, err := read(definition)
	if err != nil {
		return nil, err
	}
	other, err := read(from)
	if err != nil {
		return nil, err
	}
	have, offered := content(value(top, list)), content(value(other, list))
	if entry >= len(offered) || at > len(have) {
		return nil, fmt.Errorf("%w: it has no %s[%d]", ErrText, list, entry)
	}
	set(top, list, &yaml.Node{Kind: yaml.SequenceNode, Content: slices.Insert(have, at, offered[entry])})
	return write(top)
}

// Entry is a mapping in a Tree.
type Entry struct{ node *yaml.Node }

// Definition finds one by its name. It must exist.
func (t *Tree) Definition(list, name string) Entry {
	_, d := findByName(value(t.top, list), name)
	return Entry{d}
}

// In returns an entry of one of the mapping's lists. The entry must exist.
func (e Entry) In(list string, entry int) Entry { return Entry{value(e.node, list).Content[entry]} }

// Has reports whether the mapping has a key.
func (e Entry) Has(key string) bool { return value(e.node, key) != nil }

// Text is the plain value of a key; empty if there is none.
func (e Entry) Text(key string) string {
	if v := value(e.node, key); v != nil {
		return v.Value
	}
	return ""
}

// SetNumber sets a key.
func (e Entry) SetNumber(key string, n int) {
	set(e.node, key, &yaml.Node{Kind: yaml.ScalarNode, Value: strconv.Itoa(n)})
}

// Set sets a key to a string.
func (e Entry) Set(key, text string) {
	set(e.node, key, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text, Style: yaml.DoubleQuotedStyle})
}
