package settings

import (
	"bytes"
	"encoding/json"
	"fmt"

	"go.yaml.in/yaml/v4"
)

// PutJSON adds or replaces a definition that is given in JSON. It stores the definition as YAML, in the style in
// which a person would write it.
func (t *Tree) PutJSON(list, name string, definition []byte) error {
	d := json.NewDecoder(bytes.NewReader(definition))
	d.UseNumber()
	from, err := fromJSON(d)
	if err != nil {
		return err
	}
	n := &yaml.Node{Kind: yaml.MappingNode}
	set(n, "name", &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: name})
	for _, k := range keys(from) {
		if k.Value != "name" {
			set(n, k.Value, value(from, k.Value))
		}
	}
	t.putAs(list, name, n)
	return nil
}

func fromJSON(d *json.Decoder) (*yaml.Node, error) {
	token, err := d.Token()
	if err != nil {
		return nil, err
	}
	switch v := token.(type) {
	case nil:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}, nil
	case string:
		return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: v}, nil
	case json.Delim:
		n := &yaml.Node{Kind: yaml.MappingNode}
		if v == '[' {
			n.Kind, n.Style = yaml.SequenceNode, yaml.FlowStyle
		}
		for d.More() {
			c, err := fromJSON(d)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, c)
			if v == '[' && c.Kind == yaml.MappingNode { // write one mapping per line
				n.Style, c.Style = 0, yaml.FlowStyle
			}
		}
		_, err = d.Token()
		return n, err
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: fmt.Sprint(token)}, nil
}
