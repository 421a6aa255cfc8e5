package levels

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"ringo/internal/release"
	"ringo/internal/yamltext"
)

// Need is a key or a value that release 0.1 lacks. The zero Need is none.
type Need struct {
	Level release.Level
	What  string // such as: the key tpm
}

// Check fails if a level is too low for a need.
func (n Need) Check(l release.Level) error { return l.Require(n.Level, n.What) }

var levelOfKey = func() map[string]release.Level {
	all := map[string]release.Level{}
	for level, some := range keys {
		for _, key := range some {
			all[key] = level
		}
	}
	return all
}()

// Added returns the highest need that a ringo.yaml, or the cluster's settings, has more often than the text
// before, which may be empty. What a text has already stays possible, whatever the level.
func Added(last, next []byte) Need { return added("", last, next) }

// AddedToVM is Added for the definition of one VM.
func AddedToVM(last, next []byte) Need { return added("vms", last, next) }

// Above names all that a ringo.yaml has beyond a level.
func Above(l release.Level, text []byte) (all []string) {
	for n := range needsOf("", text) {
		if n.Level > l {
			all = append(all, n.What)
		}
	}
	slices.Sort(all)
	return all
}

func added(path string, last, next []byte) Need {
	before, after := needsOf(path, last), needsOf(path, next)
	maps.DeleteFunc(after, func(n Need, count int) bool { return count <= before[n] })
	return slices.MaxFunc(append(slices.Collect(maps.Keys(after)), Need{}), func(a, b Need) int {
		return cmp.Or(cmp.Compare(a.Level, b.Level), cmp.Compare(b.What, a.What))
	})
}

// needs counts those of a text.
type needs map[Need]int

// needsOf finds none in a text that is not YAML, which its parser refuses.
func needsOf(path string, text []byte) needs {
	all := needs{}
	if top, err := yamltext.Parse(text, yamltext.ConfigValues(text)); err == nil {
		all.walk(path, top)
	}
	return all
}

func (all needs) walk(path string, n *yaml.Node) {
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			key := path
			for part := range strings.SplitSeq(n.Content[i].Value, ".") { // a dot nests keys
				key = strings.TrimPrefix(key+"."+part, ".")
				if level, ok := levelOfKey[key]; ok {
					all[Need{level, "the key " + strings.TrimPrefix(key, "vms.")}]++
				}
			}
			all.walk(key, n.Content[i+1])
		}
	case yaml.ScalarNode:
		for _, v := range values {
			if v.key == path && v.pattern.MatchString(n.Value) {
				all[Need{v.level, v.what}]++
			}
		}
	default:
		for _, entry := range n.Content {
			all.walk(path, entry)
		}
	}
}
