package settings

import "go.yaml.in/yaml/v4"

// SetNodeKey sets a key in the section node. For example, the path "ups", "name" sets node.ups.name. v is a
// string, a list of strings, or nil to remove the key.
func (t *Tree) SetNodeKey(v any, path ...string) error {
	m, last := t.top, len(path)-1
	for _, key := range append([]string{"node"}, path[:last]...) {
		inner := value(m, key)
		if inner == nil || inner.Kind != yaml.MappingNode {
			if v == nil {
				return nil
			}
			inner = &yaml.Node{Kind: yaml.MappingNode}
			set(m, key, inner)
		}
		m = inner
	}
	if v == nil {
		for i := 0; i+1 < len(m.Content); i += 2 {
			if m.Content[i].Value == path[last] {
				m.Content = append(m.Content[:i:i], m.Content[i+2:]...)
			}
		}
		return nil
	}
	n := new(yaml.Node)
	if err := n.Encode(v); err != nil {
		return err
	}
	if n.Kind == yaml.SequenceNode {
		n.Style = yaml.FlowStyle
	}
	set(m, path[last], n)
	return nil
}
