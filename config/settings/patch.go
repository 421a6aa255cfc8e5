package settings

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/internal/yamltext"
)

// Operations of an Edit.
const (
	OpSet    = "set"
	OpAdd    = "add"    // appends to a list, unless that has the value
	OpRemove = "remove" // the key, or with a value the entry of the list that has it
)

// Edit changes one key of a definition.
type Edit struct {
	Op    string
	Key   string // such as memory or disks[0].iops
	Value string
	YAML  bool // Value is a list or a mapping
}

// EditError says which edit has failed.
type EditError struct {
	Key string
	Err error
}

func (e *EditError) Error() string { return e.Err.Error() }
func (e *EditError) Unwrap() error { return e.Err }

// Apply returns a definition with the edit. The rest of its text stays, comments included.
func (e Edit) Apply(definition []byte) ([]byte, error) { return ApplyEdits(definition, []Edit{e}) }

// ApplyEdits applies edits in their order. The failure of one is an *EditError.
func ApplyEdits(definition []byte, edits []Edit) ([]byte, error) {
	if len(edits) == 0 {
		return definition, nil
	}
	top, err := read(definition)
	if err != nil {
		return nil, err
	}
	p := patch{top: top, left: limits.DefinitionValues}
	for _, e := range edits {
		if err := p.apply(e); err != nil {
			return nil, &EditError{e.Key, err}
		}
	}
	return write(top)
}

// patch is a definition that is being edited.
type patch struct {
	top  *yaml.Node
	left int // values that the edits may still add
}

// spend counts values before they are made.
func (p *patch) spend(values int) error {
	p.left -= values
	if p.left < 0 {
		return fmt.Errorf("the edits have more than %d keys and values", limits.DefinitionValues)
	}
	return nil
}

func (p *patch) apply(e Edit) error {
	if !keyPath.MatchString(e.Key) {
		return errors.New("expected a key such as memory, cloud-init.hostname or disks[0].iops")
	}
	v, err := p.node(e)
	if err != nil {
		return err
	}
	parent, i, err := locate(p.top, e.Key, e.Op != OpRemove)
	switch {
	case err != nil:
		return err
	case e.Op == OpSet:
		replace(parent, i, v)
	case e.Op != OpAdd && e.Value == "":
		removeAt(parent, i)
	default:
		list, err := p.asList(parent.Content[i])
		if err != nil {
			return err
		}
		if e.Op == OpAdd {
			appendTo(list, v)
		} else if at, err := only(list, e.Value); err != nil {
			return err
		} else {
			list.Content = slices.Delete(list.Content, at, at+1)
		}
		replace(parent, i, list)
	}
	key, _, _ := strings.Cut(e.Key, "[")
	if e.Op == OpRemove {
		if l := value(p.top, key); l != nil && l.Kind == yaml.SequenceNode && len(l.Content) == 0 {
			removeAt(p.top, slices.Index(p.top.Content, l))
		}
	}
	return nil
}

// appendTo appends an entry to a list, unless it is a scalar that the list has.
func appendTo(list, v *yaml.Node) {
	if v.Kind != yaml.ScalarNode || !slices.ContainsFunc(list.Content, func(n *yaml.Node) bool { return n.Value == v.Value }) {
		list.Content = append(list.Content, v)
	}
	if v.Kind != yaml.ScalarNode && len(list.Content) == 1 {
		list.Style = 0
	}
}

var (
	keyPath = lazyregexp.New(`^[\w-]+(\.[\w-]+|\[\d{1,4}\]){0,4}$`)
	// unquoted values need no quotes, although YAML takes them for numbers or booleans.
	unquoted = lazyregexp.New(`^(true|false|\d+)$`)
)

// node returns the value of an edit.
func (p *patch) node(e Edit) (*yaml.Node, error) {
	if !e.YAML {
		if unquoted.MatchString(e.Value) {
			return &yaml.Node{Kind: yaml.ScalarNode, Value: e.Value}, nil
		}
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: e.Value}, nil
	}
	text := []byte(e.Value)
	if err := p.spend(yamltext.Count(text, limits.DefinitionValues)); err != nil {
		return nil, err
	}
	v, err := yamltext.Parse(text, limits.DefinitionValues)
	if excess, ok := errors.AsType[*yamltext.LimitError](err); ok {
		return nil, errors.New(excess.Msg)
	} else if err != nil {
		return nil, fmt.Errorf("found %.64q, expected a list as [a, b] or a mapping as {key: value}", e.Value)
	}
	dropQuotes(v)
	return v, nil
}

// dropQuotes leaves only the quotes that YAML needs.
func dropQuotes(n *yaml.Node) {
	n.Style &^= yaml.DoubleQuotedStyle
	for _, c := range n.Content {
		dropQuotes(c)
	}
}

// locate gives the place of a key's value in the Content of its parent. create adds missing keys.
func locate(n *yaml.Node, path string, create bool) (parent *yaml.Node, i int, err error) {
	var rest string
	if index, ok := strings.CutPrefix(path, "["); ok {
		index, rest, _ = strings.Cut(index, "]")
		if i, _ = strconv.Atoi(index); n.Kind != yaml.SequenceNode || i >= len(n.Content) {
			return nil, 0, fmt.Errorf("there is no entry %d; the list has %d, counted from 0", i, len(n.Content))
		}
	} else {
		if create && nonEmpty(n) == nil {
			n.Kind = yaml.MappingNode
			n.Tag = ""
			n.Value = ""
			n.Style = 0
		}
		if !isMapping(n) {
			return nil, 0, fmt.Errorf("there is no key %s, since what is before it has no keys", path)
		}
		key := path
		if end := strings.IndexAny(path, ".["); end >= 0 && value(n, path) == nil { // else the text has the dot too
			key, rest = path[:end], path[end:]
		}
		if value(n, key) == nil {
			if !create {
				return nil, 0, fmt.Errorf("the definition has no key %s", key)
			}
			set(n, key, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"})
		}
		i = slices.Index(n.Content, value(n, key))
	}
	if rest == "" {
		return n, i, nil
	}
	return locate(n.Content[i], strings.TrimPrefix(rest, "."), create)
}

// LineOf is the line of a key such as disks[0].volume in a definition; 0 if it has none.
func LineOf(text []byte, key string) int {
	top, err := yamltext.Parse(text, limits.DefinitionValues)
	if err != nil {
		return 0
	}
	parent, i, err := locate(top, key, false)
	if err != nil {
		return 0
	}
	return parent.Content[i].Line
}

// replace puts a value in the place of another, whose comments it gets.
func replace(parent *yaml.Node, i int, v *yaml.Node) {
	old := parent.Content[i]
	v.HeadComment, v.LineComment, v.FootComment = old.HeadComment, old.LineComment, old.FootComment
	parent.Content[i] = v
}

// removeAt deletes an entry of a list, or a value of a mapping with its key.
func removeAt(parent *yaml.Node, i int) {
	first := i
	if isMapping(parent) {
		first--
	}
	parent.Content = slices.Delete(parent.Content, first, i+1)
}

// asList makes a list of a value, which may be words with commas between them.
func (p *patch) asList(n *yaml.Node) (*yaml.Node, error) {
	if n.Kind == yaml.SequenceNode {
		return n, nil
	}
	if err := p.spend(strings.Count(n.Value, ",")); err != nil {
		return nil, err
	}
	list := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	if nonEmpty(n) != nil {
		for word := range strings.SplitSeq(n.Value, ",") {
			list.Content = append(list.Content, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: strings.TrimSpace(word)})
		}
	}
	return list, nil
}

// only finds the one entry of a list that is a value, or has it for one of its keys.
func only(list *yaml.Node, text string) (int, error) {
	var found []int
	for i, entry := range list.Content {
		has := entry.Value == text
		for j := 1; isMapping(entry) && j < len(entry.Content); j += 2 {
			has = has || entry.Content[j].Value == text
		}
		if has {
			found = append(found, i)
		}
	}
	if len(found) != 1 {
		return 0, fmt.Errorf("%d entries have %.64q, expected one", len(found), text)
	}
	return found[0], nil
}
