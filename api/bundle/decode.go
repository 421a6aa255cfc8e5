package bundle

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
	"ringo/internal/yamltext"
)

// decoder turns YAML nodes into the types of this package and collects the problems.
type decoder struct {
	files    *archive // nil: whether files are there is not checked
	problems Problems
	omitted  int                // problems beyond keptProblems
	notes    Problems           // warnings
	swapAt   Problem            // the line and key that name the backend of node.swap
	later    []func()           // checks that need the whole text
	forwards map[Forward]string // as the user has written them
	expected *Value             // set only while a row is asked what it accepts
}

// field is a YAML node and the key that leads to it.
type field struct {
	d    *decoder
	key  string
	node *yaml.Node
}

// key binds a key of a mapping to the function that reads its value.
type key[T any] struct {
	name string
	read func(f field, to *T)
}

func (k key[T]) keyName() string      { return k.name }
func (k key[T]) parse(f field, to *T) { k.read(f, to) }

// row is a key or a setting.
type row interface{ keyName() string }

// rowOf is a row that reads its value into a T.
type rowOf[T any] interface {
	row
	parse(f field, to *T)
}

// keptProblems is how many problems are collected. They are not found in the order of their lines, so
// it is more than are shown.
const keptProblems = 10 * maxProblems

// report adds a problem.
func (d *decoder) report(p *Problem) {
	if !d.omit() {
		p.Msg = limits.Cut(p.Msg, limits.ProblemText)
		d.problems = append(d.problems, p)
	}
}

// omit counts a problem if no more are collected, and reports whether it did.
func (d *decoder) omit() bool {
	full := len(d.problems) >= keptProblems
	if full {
		d.omitted++
	}
	return full
}

// failure returns the problems as they are shown.
func (d *decoder) failure() Problems { return d.problems.sortAndCut(d.omitted) }

func (f field) problem(err error, format string, args ...any) {
	if !f.d.omit() {
		f.d.report(&Problem{Line: f.node.Line, Key: f.key, Err: err, Msg: fmt.Sprintf(format, args...)})
	}
}

// note adds a warning about an accepted value.
func (f field) note(format string, args ...any) {
	f.d.notes = append(f.d.notes, &Problem{Line: f.node.Line, Key: f.key, Err: ErrNote, Msg: fmt.Sprintf(format, args...)})
}

// absent reports whether a key stands there without a value.
func (f field) absent() bool { return f.node.Kind == yaml.ScalarNode && f.node.ShortTag() == "!!null" }

// parse returns the top node of a text that has at most the given number of
// values. It returns nil after reporting a problem.
func (d *decoder) parse(text []byte, values int) *yaml.Node {
	text = plainText(text)
	top, err := yamltext.Parse(text, values)
	if err != nil {
		d.report(refused(text, err))
	}
	return top
}

// inner are the keys whose values are mappings of their own. Each of those can be given
// with a dot too: cpuid.hide is hide in cpuid.
var inner = []string{"node", "console", "cpuid", "cloud-init", "swap"}

// unfold turns dotted keys into nested mappings.
func unfold[R row](content []*yaml.Node, keys []R) []*yaml.Node {
	for _, name := range inner {
		if find(keys, name) == nil {
			continue
		}
		var rest, dotted []*yaml.Node
		at := -1 // of the mapping that is there already
		for i := 0; i+1 < len(content); i += 2 {
			k, v := content[i], content[i+1]
			if below, ok := strings.CutPrefix(k.Value, name+"."); ok {
				k.Value = below
				dotted = append(dotted, k, v)
				continue
			}
			if k.Value == name && v.Kind == yaml.MappingNode && at < 0 {
				at = len(rest)
			}
			rest = append(rest, k, v)
		}
		switch {
		case len(dotted) == 0:
		case at >= 0 && rest[at].Line < dotted[0].Line:
			rest[at+1].Content = append(rest[at+1].Content, dotted...)
			content = rest
		case at >= 0:
			rest[at+1].Content = append(dotted, rest[at+1].Content...)
			content = rest
		default:
			k := *dotted[0]
			k.Value = name
			content = append(rest, &k, &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: k.Line, Column: k.Column, Content: dotted})
		}
	}
	return content
}

// mapping reads a mapping by the table of its keys and gives the line of
// each key that it has.
func mapping[T any, R rowOf[T]](f field, keys []R, to *T) map[string]int {
	if f.node.Kind != yaml.MappingNode {
		f.problem(ErrType, "found %s, expected a mapping of keys to values", describe(f.node))
		return nil
	}
	lines := map[string]int{}
	content := unfold(f.node.Content, keys)
	for i := 0; i+1 < len(content); i += 2 {
		k, v := content[i], content[i+1]
		name := k.Value
		sub := field{f.d, joinKey(f.key, name), v}
		at := field{f.d, sub.key, k}
		entry := find(keys, name)
		switch {
		case k.Kind != yaml.ScalarNode:
			field{f.d, f.key, k}.problem(ErrType, "found %s where a key is expected", describe(k))
		case entry == nil && f.d.omit():
		case entry == nil:
			at.problem(ErrUnknownKey, "%sexpected one of %s", meant(name, keys), names(keys))
		case lines[name] != 0:
			at.problem(ErrDuplicate, "the first time is in line %d", lines[name])
		default:
			lines[name] = k.Line
			(*entry).parse(sub, to)
		}
	}
	return lines
}

func find[R row](keys []R, name string) *R {
	for i := range keys {
		if keys[i].keyName() == name {
			return &keys[i]
		}
	}
	return nil
}

var separators = strings.NewReplacer("_", "", "-", "", " ", "")

// meant suggests the key that a misspelt one stands for.
func meant[R row](name string, keys []R) string {
	plain := separators.Replace(strings.ToLower(straight(name)))
	for _, k := range keys {
		if strings.ReplaceAll(k.keyName(), "-", "") == plain {
			if what := odd(name); what != "" {
				return what + "; write " + k.keyName() + "; "
			}
			return "write " + k.keyName() + "; "
		}
	}
	return ""
}

func names[R row](keys []R) string {
	list := make([]string, len(keys))
	for i, k := range keys {
		list[i] = k.keyName()
	}
	return strings.Join(list, ", ")
}

// nested is mapping for one that may be empty.
func nested[T any, R rowOf[T]](f field, keys []R, to *T) {
	if !f.absent() {
		mapping(f, keys, to)
	}
}

// entries is list for one that may be empty.
func (f field) entries(limit int) []field {
	if f.absent() {
		return nil
	}
	return f.list(limit)
}

// words returns the entries of a list of scalars. The list may also be written
// as one line with commas.
func (f field) words(limit int) []field {
	if f.node.Kind == yaml.ScalarNode && !f.absent() {
		if !f.within(strings.Count(f.node.Value, ",")+1, limit) {
			return nil
		}
		l := yaml.Node{Kind: yaml.SequenceNode, Line: f.node.Line}
		for _, w := range strings.Split(f.node.Value, ",") {
			l.Content = append(l.Content, &yaml.Node{Kind: yaml.ScalarNode, Line: f.node.Line, Value: strings.TrimSpace(w)})
		}
		f.node = &l
	}
	return f.list(limit)
}

// list returns the elements of a sequence, at most limit.
func (f field) list(limit int) []field {
	if f.node.Kind != yaml.SequenceNode {
		f.problem(ErrType, "found %s, expected a list, in which each entry begins with -", describe(f.node))
		return nil
	}
	if !f.within(len(f.node.Content), limit) {
		return nil
	}
	var fields []field
	for i, n := range f.node.Content {
		fields = append(fields, field{f.d, fmt.Sprintf("%s[%d]", f.key, i), n})
	}
	return fields
}

// within reports whether a list may have n entries, and a problem if not.
func (f field) within(n, limit int) bool {
	if n > limit {
		f.problem(ErrTooMuch, "%d entries, at most %d are allowed", n, limit)
	}
	return n <= limit
}

func joinKey(prefix, name string) string {
	if len(name) > 40 {
		name = name[:40] + "..." // keep the message short for a damaged file
	}
	if prefix == "" {
		return name
	}
	return prefix + "." + name
}

// describe names a node for "found ...".
func describe(n *yaml.Node) string {
	switch n.Kind {
	case yaml.MappingNode:
		return "a mapping"
	case yaml.SequenceNode:
		return "a list"
	case yaml.ScalarNode:
		if n.ShortTag() == "!!null" {
			return "nothing"
		}
		return quote(n.Value)
	}
	return "an alias"
}

// quote quotes a value for a message, truncates it, and names any lookalike characters in it.
func quote(s string) string {
	what := odd(s)
	if what != "" {
		what = " (" + what + ")"
	}
	if len(s) > 64 {
		return fmt.Sprintf("%q...%s", s[:64], what)
	}
	return fmt.Sprintf("%q%s", s, what)
}
