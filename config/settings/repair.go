package settings

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"
)

// repairMark takes the place of sharedMark on a definition that was changed at the node's console. Render adds
// a digest of the cluster's definition that it overrides.
const repairMark = sharedMark + ", overridden at the console"

// markOf is the comment of a definition's name.
func markOf(d *yaml.Node) string {
	if !isMapping(d) || value(d, "name") == nil {
		return ""
	}
	return value(d, "name").LineComment
}

// Override makes Render keep a definition as it is, until the cluster's is the same or changes. It reports whether
// the cluster defines it.
func (t *Tree) Override(list, name string) bool {
	_, d := findByName(value(t.top, list), name)
	if marked(d) {
		value(d, "name").LineComment = repairMark
	}
	return marked(d)
}

// Overridden names the definitions of a list that Render keeps for that reason.
func (t *Tree) Overridden(list string) (names []string) {
	for _, d := range content(value(t.top, list)) {
		if strings.HasPrefix(markOf(d), repairMark) {
			names = append(names, nameOf(d))
		}
	}
	return names
}

// renderedOrKept is rendered, unless the definition that the node has had overrides the cluster's.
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
