package settings

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Secrets says which keys are secret in the definitions of the given lists. Mark is shown in place of their
// values.
type Secrets struct {
	Lists []string
	Keys  []string
	Mark  string
}

// each calls f for each secret in t. name identifies the secret's definition as LIST/NAME.
func (s *Secrets) each(t *Tree, f func(name, key string, v *yaml.Node)) {
	for _, list := range s.Lists {
		for _, d := range content(value(t.top, list)) {
			for _, key := range s.Keys {
				if d.Kind != yaml.MappingNode {
					continue
				}
				if v := value(d, key); v != nil {
					f(list+"/"+nameOf(d), key, v)
				}
			}
		}
	}
}

// Text returns the text of t with its secrets masked.
func (s *Secrets) Text(t *Tree) ([]byte, error) {
	text, err := t.Text()
	if err != nil {
		return nil, err
	}
	shown, err := Read(text)
	if err != nil {
		return nil, err
	}
	hidden := false
	s.each(shown, func(_, _ string, v *yaml.Node) {
		*v, hidden = yaml.Node{Kind: yaml.ScalarNode, Value: s.Mark}, true
	})
	if !hidden {
		return text, nil
	}
	return shown.Text()
}

// Restore puts the secrets of t back into a masked text that a user has edited. Line numbers are
// kept.
func (s *Secrets) Restore(text []byte, t *Tree) []byte {
	if !bytes.Contains(text, []byte(s.Mark)) {
		return text
	}
	changed, err := Read(text)
	if err != nil {
		return text // the next parser reports the error
	}
	known := map[[2]string]string{}
	s.each(t, func(name, key string, v *yaml.Node) { known[[2]string{name, key}] = v.Value })
	lines := bytes.SplitAfter(text, []byte("\n"))
	var places []*yaml.Node
	secrets := map[*yaml.Node]string{}
	s.each(changed, func(name, key string, v *yaml.Node) {
		if secret, ok := known[[2]string{name, key}]; ok && v.Value == s.Mark && v.Line >= 1 && v.Line <= len(lines) {
			places, secrets[v] = append(places, v), secret
			delete(known, [2]string{name, key}) // a name that is there twice is refused anyway
		}
	})
	// Replace from right to left, since a replacement shifts the rest of its line.
	slices.SortFunc(places, func(a, b *yaml.Node) int { return b.Column - a.Column })
	for _, v := range places {
		lines[v.Line-1] = s.put(lines[v.Line-1], v.Column-1, secrets[v])
	}
	return bytes.Join(lines, nil)
}

// put replaces the mark at a column of a line by a secret.
func (s *Secrets) put(line []byte, column int, secret string) []byte {
	all := []rune(string(line))
	before := string(all[:min(column, len(all))])
	rest := string(line[len(before):])
	for _, mark := range []string{`"` + s.Mark + `"`, "'" + s.Mark + "'", s.Mark} {
		if after, ok := strings.CutPrefix(rest, mark); ok {
			return []byte(before + strconv.Quote(secret) + after)
		}
	}
	return line
}
