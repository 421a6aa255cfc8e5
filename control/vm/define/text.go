package define

import (
	"strconv"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/config/cloudinit"
	"ringo/control/fault"
	"ringo/internal/limits"
	"ringo/internal/yamltext"
)

// TextOf converts a definition of the API to an entry of vms in ringo.yaml. raw is the JSON from
// which d was decoded: keys that it omits get the defaults of ringo.yaml.
func (s *Editor) TextOf(d *v1.Definition, raw []byte) ([]byte, error) {
	text, err := toYAML(d, raw)
	if err != nil {
		return nil, err
	}
	return s.tidy(d.Name, text)
}

// toYAML changes only the style of raw, since the keys are the same and JSON is YAML.
func toYAML(d *v1.Definition, raw []byte) ([]byte, error) {
	top, err := yamltext.Parse(raw, limits.DefinitionValues)
	if err != nil {
		return nil, errcode.Invalid.New("the definition is refused: "+advice.Text(err), "")
	}
	plain("", top)
	for i := 0; i+1 < len(top.Content); i += 2 {
		if top.Content[i].Value == "start-delay" {
			delay := time.Duration(d.StartDelay * float64(time.Second))
			top.Content[i+1] = &yaml.Node{Kind: yaml.ScalarNode, Value: delay.String()}
		}
	}
	return yaml.Dump(top, yaml.WithLineWidth(-1))
}

// plain removes quotes, braces and empty values, and gives sizes their units. n is the value of the key at path.
func plain(path string, n *yaml.Node) {
	n.Style = 0
	var kept []*yaml.Node
	for i, c := range n.Content {
		if n.Kind == yaml.MappingNode {
			if i%2 == 1 {
				continue
			}
			value := n.Content[i+1]
			inner := strings.TrimPrefix(path+"."+c.Value, ".")
			plain(inner, value)
			c.Style = 0
			if bytes, err := strconv.ParseUint(value.Value, 10, 64); err == nil && bundle.SettingAt(inner).Kind == bundle.KindSize {
				value.Tag, value.Value = "", bundle.FormatSize(bytes)
			}
			if value.Value != "" || len(value.Content) > 0 {
				kept = append(kept, c, value)
			}
			continue
		}
		plain(path, c)
		kept = append(kept, c)
	}
	n.Content = kept
}

// passwordEdits sets cloud-init.password to the hash of a plain password, if one is given.
func passwordEdits(password string) ([]v1.Edit, error) {
	if password == "" {
		return nil, nil
	}
	hash, err := cloudinit.HashPassword(password)
	if err != nil {
		return nil, fault.Field("password", "%v", err)
	}
	return []v1.Edit{setKey("cloud-init.password", hash)}, nil
}
