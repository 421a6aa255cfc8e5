package settings

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
)

// sharedServices are the keys in the section node that a cluster can define. In a node's ringo.yaml, such a key
// has the comment sharedMark above it.
var sharedServices = []string{"ntp", "syslog", "ups", "banner", "migration-rate"}

// checkServices checks the section node of a cluster's text, which may be nil.
func checkServices(section *yaml.Node) error {
	if section != nil && !isMapping(section) {
		return lineError(section, "node: expected keys, such as ntp")
	}
	for _, k := range keys(section) {
		if !slices.Contains(sharedServices, k.Value) {
			return lineError(k, "node: found the key %s; a cluster defines %s", limits.Quote(k.Value), strings.Join(sharedServices, ", "))
		}
	}
	return nil
}

// HasServices reports whether the text has the section node, which releases before 0.4 refuse.
func (s Shared) HasServices() bool { return value(s.top, "node") != nil }

// renderServices copies the cluster's services into t, replacing each key as a whole. It also deletes the services
// that the cluster no longer defines.
func (s Shared) renderServices(t *Tree) {
	defined := nonEmpty(value(s.top, "node"))
	for _, k := range t.markedServices() {
		if defined == nil || value(defined, k.Value) == nil {
			unset(value(t.top, "node"), k.Value)
		}
	}
	for _, k := range keys(defined) {
		own := mappingAt(t.top, "node")
		t.top.Style, own.Style = 0, 0 // flow style has no place for comments
		unset(t.top, "node."+k.Value)
		unsetBelow(t.top, "node."+k.Value)
		unsetBelow(own, k.Value)
		v := value(defined, k.Value)
		set(own, k.Value, v)
		own.Content[slices.Index(own.Content, v)-1].HeadComment = sharedMark
	}
}

// unsetBelow removes the keys of m that are spelled key.something.
func unsetBelow(m *yaml.Node, key string) {
	for _, k := range keys(m) {
		if strings.HasPrefix(k.Value, key+".") {
			unset(m, k.Value)
		}
	}
}

// markedServices returns the keys that renderServices has set.
func (t *Tree) markedServices() []*yaml.Node {
	return slices.DeleteFunc(keys(value(t.top, "node")), func(k *yaml.Node) bool {
		return !strings.HasSuffix(k.HeadComment, sharedMark) || !slices.Contains(sharedServices, k.Value)
	})
}
