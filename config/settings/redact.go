package settings

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/yamltext"
)

// Redact replaces secret values in text with mark. It redacts the keys in secret within every mapping called
// section, at any depth and also when spelled section.key. It redacts the keys in more within any mapping.
//
// Comments may contain secrets too. Redact therefore removes all comments from a text that mentions section or a
// key in more.
func Redact(text []byte, section string, secret []string, mark string, more ...string) ([]byte, error) {
	top, err := readMapping(text, yamltext.ConfigValues(text))
	if err != nil {
		return nil, err
	}
	found := false
	var walk func(n *yaml.Node, prefix string)
	walk = func(n *yaml.Node, prefix string) {
		n.HeadComment, n.LineComment, n.FootComment = "", "", ""
		for i, c := range n.Content {
			if n.Kind != yaml.MappingNode || i%2 == 0 {
				walk(c, "")
				continue
			}
			key := n.Content[i-1].Value
			found = found || key == section
			if below, ok := strings.CutPrefix(prefix+key, section+"."); ok && slices.Contains(secret, below) || slices.Contains(more, key) {
				*c, found = yaml.Node{Kind: yaml.ScalarNode, Value: mark}, true
			}
			walk(c, key+".")
		}
	}
	mentions := func(word string) bool { return strings.Contains(string(text), word) }
	walk(top, "")
	if !found && !mentions(section) && !slices.ContainsFunc(more, mentions) {
		return text, nil
	}
	return write(top)
}
