package settings

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"
)

// repairMark replaces sharedMark on a definition that was changed at the node's console. Render appends a digest
// of the cluster's definition, so that it can later tell whether that definition has changed.
const repairMark = sharedMark + ", overridden at the console"

// markOf returns the comment on the line of a definition's name.
func markOf(d *yaml.Node) string {
	if !isMapping(d) || value(d, "name") == nil {
		return ""
	}
	return value(d, "name").LineComment
}

// Override marks a definition so that Render leaves it alone, until the cluster's definition changes or becomes
// equal to it. Override does nothing and returns false if the definition does not come from the cluster.
func (t *Tree) Override(list, name string) bool {
	_, d := findByName(value(t.top, list), name)
	if marked(d) {
		value(d, "name").LineComment = repairMark
	}
	return marked(d)
}

// Overridden returns the names of the definitions in a list that Override has marked.
func (t *Tree) Overridden(list string) (names []string) {
	for _, d := range content(value(t.top, list)) {
		if strings.HasPrefix(markOf(d), repairMark) {
			names = append(names, nameOf(d))
		}
	}
	return names
}

// renderedOrKept returns the cluster's definition d, rendered for node. It returns the node's existing definition
// had instead, as long as had overrides d.
func renderedOrKept(d, had *yaml.Node, node string, differing []string) *yaml.Node {
	own := rendered(d, had, node, differing)
	if !strings.HasPrefix(markOf(had), repairMark) || equal(own, had) {
		return own
	}
	digest := sha256.New()
	var walk func(*yaml.Node)
	walk = func(n *yaml.Node) { // comments and quotes do not count
		fmt.Fprintf(digest, "%q%d", n.Value, len(n.Content))
		for _, c := range n.Content {
			walk(c)
		}
	}
	walk(rendered(d, nil, node, differing))
	mark := fmt.Sprintf("%s (%.4x)", repairMark, digest.Sum(nil))
	if markOf(had) != repairMark && markOf(had) != mark {
		return own
	}
	value(had, "name").LineComment = mark
	return had
}
