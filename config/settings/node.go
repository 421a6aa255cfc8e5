package settings

import "go.yaml.in/yaml/v4"

// SetNode sets a key of the section node.
func (t *Tree) SetNode(key, text string) {
	n := value(t.top, "node")
	if !isMapping(n) {
		n = &yaml.Node{Kind: yaml.MappingNode}
		set(t.top, "node", n)
	}
	set(n, key, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text})
}
