package yamltext

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
)

// Errors about the number of documents. They have the same texts as the YAML
// library's errors.
var (
	ErrNoDocument = errors.New("yaml: no documents in stream")
	ErrDocuments  = errors.New("yaml: expected single document, found multiple")
)

var errDepth = fmt.Errorf("nested deeper than %d", limits.YAMLDepth)

// LimitError says that a text exceeds a limit.
type LimitError struct {
	Line  int // at which it does, from 1
	Msg   string
	Depth bool // the nesting depth has exceeded its limit
}

func (e *LimitError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Msg) }

// ConfigValues returns how many values a ringo.yaml of this length may have.
func ConfigValues(text []byte) int { return ConfigValuesOfSize(len(text)) }

// ConfigValuesOfSize is ConfigValues for a text of so many bytes.
func ConfigValuesOfSize(bytes int) int {
	return limits.ConfigValues + min(bytes, limits.ConfigBytes)/limits.ConfigBytesPerValue
}

// Parse returns the top node of a text with one document of at most so many values. Aliases are not
// expanded. An error is a *LimitError, a *yaml.LoadError or one of this package's.
func Parse(text []byte, values int) (*yaml.Node, error) {
	if err := check(text, values); err != nil {
		return nil, err
	}
	return load(text)
}

// Decode decodes text like yaml.Load, but refuses aliases, and a text with more
// values than the given limit. It is meant for texts that a node has written,
// whose mappings may have any number of keys.
func Decode(text []byte, values int, out any) error {
	if err := check(text, values); err != nil {
		return err
	}
	return yaml.Load(text, out, yaml.WithPlugin(depthLimit{}))
}

// check counts a text, and returns the limit that it exceeds.
func check(text []byte, values int) error {
	switch s := scan(text, values); {
	case s.directives > limits.YAMLDirectiveBytes:
		return &LimitError{Line: s.line, Msg: fmt.Sprintf("the directives have more than %d bytes", limits.YAMLDirectiveBytes)}
	case s.tooDeep():
		return &LimitError{Line: s.line, Msg: errDepth.Error(), Depth: true}
	case s.count() > values:
		return &LimitError{Line: s.line, Msg: fmt.Sprintf("the text has more than %d keys and values", values)}
	case s.cut:
		_, err := load(s.text)
		if mistake, ok := errors.AsType[*yaml.LoadError](err); ok && mistake.Mark.Line <= s.line { // not at the cut
			return err
		}
		return &LimitError{Line: s.line, Msg: "a misplaced marker or bracket; put the value in quotes"}
	}
	return nil
}

// load parses a text whose values were counted.
func load(text []byte) (*yaml.Node, error) {
	loader, err := yaml.NewLoader(bytes.NewReader(text), yaml.WithPlugin(depthLimit{}))
	if err != nil {
		return nil, err
	}
	// yaml.Load would decode a second document into maps, with its aliases expanded.
	var doc, second yaml.Node
	if err := loader.Load(&doc); err == io.EOF || err == nil && len(doc.Content) != 1 {
		return nil, ErrNoDocument
	} else if err != nil {
		return nil, err
	}
	if err := loader.Load(&second); err == nil {
		return nil, ErrDocuments
	} else if err != io.EOF {
		return nil, err
	}
	if err := checkKeys(&doc); err != nil {
		return nil, err
	}
	return doc.Content[0], nil
}

// checkKeys bounds the linear search for a key.
func checkKeys(n *yaml.Node) error {
	if keys := len(n.Content) / 2; n.Kind == yaml.MappingNode && keys > limits.YAMLKeys {
		return &LimitError{Line: n.Line, Msg: fmt.Sprintf("a mapping has %d keys, at most %d are allowed", keys, limits.YAMLKeys)}
	}
	for _, c := range n.Content {
		if err := checkKeys(c); err != nil {
			return err
		}
	}
	return nil
}

// depthLimit is a yaml.LoaderLimitsPlugin. It covers the part of a text at which the count has given up.
type depthLimit struct{}

// CheckDepth is called by the scanner for each level.
func (depthLimit) CheckDepth(depth int, _ *yaml.DepthContext) error {
	if depth > limits.YAMLDepth {
		return errDepth
	}
	return nil
}

// CheckAlias refuses the expansion of aliases.
func (depthLimit) CheckAlias(aliases, _ int) error {
	if aliases > 0 {
		return errors.New("aliases are not allowed")
	}
	return nil
}
