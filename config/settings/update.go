package settings

import (
	"slices"

	"go.yaml.in/yaml/v4"
)

// Update gives a definition, which must exist, the keys of another one. An empty value removes its key.
func (t *Tree) Update(list, name string, changes []byte) error {
	from, err := read(changes)
	if err != nil {
		return err
	}
	_, d := findByName(value(t.top, list), name)
	for _, k := range keys(from) {
		switch v := value(from, k.Value); {
		case k.Value == "name" || k.Value == perNode:
		case nonEmpty(v) == nil:
			unset(d, k.Value)
		default:
			if other := replacedKey(list, k.Value); other != "" && value(from, other) == nil {
				unset(d, other)
			}
			set(d, k.Value, v)
		}
	}
	return nil
}

// replacedKey returns the key that a definition loses when it gets another one, or "".
func replacedKey(list, key string) string {
	if list != "networks" {
		return ""
	}
	return map[string]string{"vlan": "node-vlan", "node-vlan": "vlan"}[key]
}

// UpdateCommon changes the keys that apply to all nodes. Unlike Update, it keeps the per-node values of those
// keys.
func (s Shared) UpdateCommon(list, name string, changes []byte) error {
	if err := s.Tree.Update(list, name, changes); err != nil {
		return err
	}
	from, _ := read(changes)
	_, d := findByName(value(s.top, list), name)
	for _, k := range keys(from) {
		if slices.Contains(sharedLists[list], k.Value) {
			set(d, k.Value, value(from, k.Value)) // store an empty value too, or the nodes would keep their own
		}
	}
	return nil
}

// Update changes keys of a definition, including the per-node values under the key nodes. Setting a key for all
// nodes removes its per-node values.
func (s Shared) Update(list, name string, changes []byte) error {
	if err := s.UpdateCommon(list, name, changes); err != nil {
		return err
	}
	from, _ := read(changes)
	_, d := findByName(value(s.top, list), name)
	for _, k := range keys(from) {
		if slices.Contains(sharedLists[list], k.Value) {
			for _, node := range keys(nonEmpty(value(d, perNode))) {
				unset(forNode(d, node.Value), k.Value)
			}
		}
	}
	for _, node := range keys(value(from, perNode)) {
		own := mappingAt(mappingAt(d, perNode), node.Value)
		for _, k := range keys(forNode(from, node.Value)) {
			set(own, k.Value, value(forNode(from, node.Value), k.Value))
		}
	}
	return nil
}

// mappingAt gives the mapping under a key, which it adds if need be.
func mappingAt(m *yaml.Node, key string) *yaml.Node {
	if !isMapping(value(m, key)) {
		set(m, key, &yaml.Node{Kind: yaml.MappingNode})
	}
	return value(m, key)
}

// unset removes a key of a mapping.
func unset(m *yaml.Node, key string) {
	if v := value(m, key); v != nil {
		removeAt(m, slices.Index(m.Content, v))
	}
}
