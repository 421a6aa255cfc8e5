package backup

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
	"ringo/internal/yamltext"
)

// The functions of this file read and edit the YAML of a definition, which a node need not be able to parse.

// diskNames returns the source of each disk in a definition: its volume, LUN or
// device.
func diskNames(definition string) (names []string) {
	if top, err := yamltext.Parse([]byte(definition), limits.DefinitionValues); err == nil {
		for _, disk := range get(top, "disks").Content {
			names = append(names, sourceOf(disk))
		}
	}
	return names
}

// DefinedDisks returns the bundle.Disk.Name of each disk in the definition of a backup's VM, also of those that the backup
// lacks.
func (b *Backup) DefinedDisks() []string { return diskNames(b.VM.Definition) }

// sourceOf returns the volume, LUN or device of a disk, or "" for a disk in the node's memory.
func sourceOf(disk *yaml.Node) string {
	return word(disk, "volume") + word(disk, "san") + word(disk, "device")
}

// get returns the value of a key in a mapping, or an empty node.
func get(m *yaml.Node, key string) *yaml.Node {
	for i := 0; i+1 < len(m.Content); i += 2 {
		if m.Content[i].Value == key {
			return m.Content[i+1]
		}
	}
	return new(yaml.Node)
}

// word returns a value that is a name.
func word(m *yaml.Node, key string) string { return trim(get(m, key).Value) }

// trim removes the spaces and curly quotes around a pasted name, as package bundle does. Names are ASCII.
func trim(s string) string {
	return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' || r > '~' })
}

// set stores a text under a key, or removes the key if the text is empty.
func set(m *yaml.Node, key, text string) {
	pair := []*yaml.Node{{Kind: yaml.ScalarNode, Value: key}, {Kind: yaml.ScalarNode, Tag: "!!str", Value: text}}
	if text == "" {
		pair = nil
	}
	for i := 0; i+1 < len(m.Content); i += 2 {
		if m.Content[i].Value == key {
			m.Content = slices.Replace(m.Content, i, i+2, pair...)
			return
		}
	}
	m.Content = append(m.Content, pair...)
}
