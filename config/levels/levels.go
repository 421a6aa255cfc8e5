package levels

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v4"

	"ringo/api/bundle"
	"ringo/internal/release"
	"ringo/internal/yamltext"
)

// Need is a key or value that requires a release later than 0.1. The zero Need requires nothing.
type Need struct {
	Level release.Level
	What  string // such as: the key tpm
}

// Check returns an error if level l is too low for n.
func (n Need) Check(l release.Level) error { return l.Require(n.Level, n.What) }

var levelOfKey = sync.OnceValue(func() map[string]release.Level {
	all := map[string]release.Level{}
	for level, some := range keys {
		for _, key := range some {
			all[key] = level
		}
	}
	for _, s := range bundle.Settings() {
		if s.Since != 0 {
			all["vms."+s.Path] = s.Since
		}
	}
	return all
})

// Added compares two versions of a ringo.yaml, or of the cluster's settings. Of the needs that occur more often in
// next than in last, it returns the one with the highest level. Keys that last already uses thus remain allowed at
// any level. last may be empty.
func Added(last, next []byte) Need { return added("", last, next) }

// AddedToVM compares two versions of one VM's definition, as Added does.
func AddedToVM(last, next []byte) Need { return added("vms", last, next) }

// Above describes each key and value in a ringo.yaml that requires a level above l.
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

// needs counts how often each Need occurs in a text.
type needs map[Need]int

// needsOf counts the needs in text, whose keys are nested in path. Invalid YAML has no needs: the parser of the
// settings rejects it anyway.
func needsOf(path string, text []byte) needs {
	all := needs{}
	if top, err := yamltext.Parse(text, yamltext.ConfigValues(text)); err == nil {
		all.walk(path, top)
	}
	return all
}

func (all needs) walk(path string, n *yaml.Node) {
	if path == "vms.boot-order" && max(len(n.Content), strings.Count(n.Value, ",")+1) > bootOrderOf04 {
		all[longBootOrder]++
	}
	switch n.Kind {
	case yaml.MappingNode:
		for i := 0; i+1 < len(n.Content); i += 2 {
			if list, ok := strings.CutSuffix(path, ".nodes"); ok { // the values of one node in the cluster's settings
				all.walk(list, n.Content[i+1])
				continue
			}
			key := path
			for part := range strings.SplitSeq(n.Content[i].Value, ".") { // a dot nests keys
				key = strings.TrimPrefix(key+"."+part, ".")
				if level, ok := levelOfKey()[key]; ok {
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
