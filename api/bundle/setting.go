package bundle

import (
	"slices"
	"strings"
	"sync"

	"go.yaml.in/yaml/v4"

	"ringo/internal/release"
)

// table declares the keys of a VM, or of a part of it such as a disk.
type table[T any] []setting[T]

// setting is a row of a table, and the only place that declares its key. Settings hands the rows to the rest of the
// node, and api/schematest generates the API's types and the lists of the page and the provider from them.
//
// The comment above a row is the key's text in the manual. The API has the same text, unless the comment goes on
// with a line that begins with "API:".
type setting[T any] struct {
	name string
	// read parses the value. The reader that it calls, such as f.size, also declares the value's kind and range.
	read func(f field, to *T)
	// holds is the table of the keys that are nested in this one.
	holds interface{ describe(prefix string) []Setting }

	// Setting explains these.
	since          release.Level
	live           bool
	clone          CloneRule
	survivesRevert bool
}

func (s setting[T]) keyName() string      { return s.name }
func (s setting[T]) parse(f field, to *T) { s.read(f, to) }

// Setting describes a key of a VM's definition.
type Setting struct {
	// Path is the key with the keys that hold it, and without list indices: memory, or disks.rate.
	Path string
	Value
	// Since is the release that added the key. It is 0 if the key is as old as the key that holds it.
	Since release.Level
	// Live is set if the node looks the value up whenever it needs it, so that a powered-on VM gets a change at once.
	// Only a key at the top of a definition can be live. A change of any other key needs hot-plug, or the next start.
	Live  bool
	Clone CloneRule
	// SurvivesRevert is set if a revert to a snapshot keeps the present value. Only a key at the top can.
	SurvivesRevert bool
}

// Value describes what a key accepts.
type Value struct {
	Kind Kind
	// Min and Max limit a number, a size in bytes, or a duration in nanoseconds.
	Min, Max int64
	Step     int64    // a size is a multiple of it
	Choices  []string // of KindChoice
}

// Kind is the form of a key's value.
type Kind int

// The kinds of values.
const (
	KindOther Kind = iota // a list, or a text with a syntax of its own
	KindBool
	KindNumber
	KindSize
	KindDuration
	KindChoice
	KindName
	KindKeys // a mapping of further keys, or a list of such mappings
)

// CloneRule says whether a clone gets a key of its original.
type CloneRule int

// The rules for clones.
const (
	CloneCopies            CloneRule = iota
	CloneDrops                       // no clone gets the key
	CloneDropsFromTemplate           // only the clone of a VM gets it
	CloneDropsFromVM                 // only the clone of a template gets it
)

// Copies reports whether the clone of a template, or of a VM, gets the key.
func (r CloneRule) Copies(ofTemplate bool) bool {
	switch r {
	case CloneDrops:
		return false
	case CloneDropsFromTemplate:
		return !ofTemplate
	case CloneDropsFromVM:
		return ofTemplate
	}
	return true
}

var allSettings = sync.OnceValue(func() []Setting { return vmKeys.describe("") })

// Settings returns all keys of a VM's definition. Each is followed by the keys that it holds.
func Settings() []Setting { return slices.Clone(allSettings()) }

// SettingAt returns the key with a path, which may have list indices. An unknown path gives the zero Setting.
func SettingAt(path string) Setting {
	parts := strings.Split(path, ".")
	for i := range parts {
		parts[i], _, _ = strings.Cut(parts[i], "[")
	}
	path = strings.Join(parts, ".")
	for _, s := range allSettings() {
		if s.Path == path {
			return s
		}
	}
	return Setting{}
}

// SettingPaths returns the paths of the keys that meet a condition.
func SettingPaths(meets func(Setting) bool) (paths []string) {
	for _, s := range allSettings() {
		if meets(s) {
			paths = append(paths, s.Path)
		}
	}
	return paths
}

func (t table[T]) describe(prefix string) (all []Setting) {
	for _, row := range t {
		path := prefix + row.name
		all = append(all, Setting{
			Path: path, Value: row.value(),
			Since: row.since, Live: row.live, Clone: row.clone, SurvivesRevert: row.survivesRevert,
		})
		if row.holds != nil {
			all = append(all, row.holds.describe(path+".")...)
		}
	}
	return all
}

// value asks the row's reader what it accepts, by giving it a key without a value. So the range that others are told
// is the range that the parser checks.
func (s setting[T]) value() Value {
	if s.holds != nil {
		return Value{Kind: KindKeys}
	}
	d := decoder{expected: new(Value)}
	s.read(field{&d, s.name, &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!null"}}, new(T))
	return *d.expected
}

// expect is how a reader answers setting.value. While a text is parsed, it does nothing.
func (f field) expect(v Value) {
	if f.d.expected != nil {
		*f.d.expected = v
	}
}
