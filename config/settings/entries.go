package settings

import (
	"strings"

	"go.yaml.in/yaml/v4"
)

// Unset is the value that the callback of EditEntries returns to remove a key.
const Unset = "\x00"

// EditEntries calls edit for each entry of the named list in a definition. edit reads the entry's values with get,
// and returns the keys to set. If nothing changes, EditEntries returns definition unmodified.
func EditEntries(definition []byte, list string, edit func(get func(key string) string) map[string]string) ([]byte, error) {
	top, err := read(definition)
	if err != nil {
		return nil, err
	}
	all, changed := value(top, list), false
	if all == nil || all.Kind != yaml.SequenceNode {
		return definition, nil
	}
	for _, entry := range all.Content {
		get := func(key string) string {
			if v := value(entry, key); v != nil {
				return strings.TrimSpace(v.Value)
			}
			return ""
		}
		for key, text := range edit(get) {
			if text == Unset {
				changed = changed || value(entry, key) != nil
				unset(entry, key)
			} else if text != "" && text != get(key) && entry.Kind == yaml.MappingNode {
				set(entry, key, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text})
				changed = true
			}
		}
	}
	if !changed {
		return definition, nil
	}
	return write(top)
}
