package settings

import "go.yaml.in/yaml/v4"

// Values of Change.Action.
const (
	Added   = "add"
	Changed = "change"
	Deleted = "delete"
)

// Change is a difference between two texts. It holds no values, which may be secret.
type Change struct {
	Action string
	Key    string // at the top, such as vms or node
	Name   string // of the definition, if Key has a list of them
	// Keys lists the keys that differ in a changed mapping.
	Keys []string
}

// Diff lists the changes from last to next. Comments, quotes and order do not count.
func Diff(last, next *Tree) (all []Change) {
	add := func(key, name string, was, is *yaml.Node) {
		c := Change{Action: Changed, Key: key, Name: name}
		switch {
		case equal(was, is):
			return
		case was == nil:
			c.Action = Added
		case is == nil:
			c.Action = Deleted
		case isMapping(was) && isMapping(is):
			for _, k := range union(keys(is), keys(was)) {
				if !equal(value(was, k.Value), value(is, k.Value)) {
					c.Keys = append(c.Keys, k.Value)
				}
			}
		}
		all = append(all, c)
	}
	for _, k := range union(keys(next.top), keys(last.top)) {
		was, is := nonEmpty(value(last.top, k.Value)), nonEmpty(value(next.top, k.Value))
		if !isList(was, is) && !isList(is, was) {
			add(k.Value, "", was, is)
			continue
		}
		before, after := byName(was), byName(is)
		for _, d := range union(content(is), content(was)) {
			add(k.Value, nameOf(d), before[nameOf(d)], after[nameOf(d)])
		}
	}
	return all
}

// nonEmpty returns n, or nil if n is null or an empty list or mapping.
func nonEmpty(n *yaml.Node) *yaml.Node {
	if n == nil || n.ShortTag() == "!!null" || n.Kind != yaml.ScalarNode && len(n.Content) == 0 {
		return nil
	}
	return n
}
