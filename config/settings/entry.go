package settings

import "go.yaml.in/yaml/v4"

// ReplaceEntry replaces an entry of a list that a definition has, such as one of a VM's cdroms, by
// the pairs of key and value whose value is not empty. ok is false if there is no such entry.
func ReplaceEntry(definition []byte, list string, entry int, pairs [][2]string) (text []byte, ok bool, err error) {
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
	all.Content[entry] = next
	text, err = (&Tree{top}).Text()
	return text, true, err
}
