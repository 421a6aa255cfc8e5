package settings

import (
	"slices"

	"go.yaml.in/yaml/v4"
)

// ReplaceEntry replaces an entry of a list that a definition has, such as one of a VM's cdroms, by
// the pairs of key and value whose value is not empty. ok is false if there is no such entry.
func ReplaceEntry(definition []byte, list string, entry int, pairs [][2]string) (text []byte, ok bool, err error) {
	return changeEntry(definition, list, entry, pairs, false)
}

// EditEntry is ReplaceEntry, but the entry keeps the keys that pairs does not name.
func EditEntry(definition []byte, list string, entry int, pairs [][2]string) (text []byte, ok bool, err error) {
	return changeEntry(definition, list, entry, pairs, true)
}

func changeEntry(definition []byte, list string, entry int, pairs [][2]string, keep bool) (text []byte, ok bool, err error) {
	top, err := read(definition)
	if err != nil {
		return nil, false, err
	}
	all := value(top, list)
	if all == nil || all.Kind != yaml.SequenceNode || entry < 0 || entry >= len(all.Content) {
		return nil, false, nil
	}
	next := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle, HeadComment: all.Content[entry].HeadComment}
	for _, p := range pairs {
		if p[1] != "" {
			set(next, p[0], &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: p[1]})
		}
	}
	for old := all.Content[entry].Content; keep && len(old) >= 2; old = old[2:] {
		if !slices.ContainsFunc(pairs, func(p [2]string) bool { return p[0] == old[0].Value }) {
			next.Content = append(next.Content, old[:2]...)
		}
	}
	all.Content[entry] = next
	text, err = (&Tree{top}).Text()
	return text, true, err
}

// SetKeys sets keys of a definition to plain values. An empty value removes its key.
func SetKeys(definition []byte, pairs [][2]string) ([]byte, error) {
	top, err := read(definition)
	if err != nil {
		return nil, err
	}
	for _, p := range pairs {
		if p[1] != "" {
			set(top, p[0], &yaml.Node{Kind: yaml.ScalarNode, Value: p[1]})
		} else if i := slices.Index(top.Content, value(top, p[0])); i > 0 {
			top.Content = slices.Delete(top.Content, i-1, i+1)
		}
	}
	return write(top)
}
