package yamltext

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
	"ringo/testkit/alloctest"
)

// parsedValues returns the number of nodes that the library makes of the valid documents of a text.
func parsedValues(text []byte) (n int) {
	var walk func(*yaml.Node)
	walk = func(parent *yaml.Node) {
		for _, c := range parent.Content {
			n++
			walk(c)
		}
	}
	loader, _ := yaml.NewLoader(bytes.NewReader(text), yaml.WithPlugin(depthLimit{}))
	for {
		var doc yaml.Node
		if loader.Load(&doc) != nil {
			return n
		}
		walk(&doc)
	}
}

// dense would be 120 values outside a scalar or a comment.
var dense = "[" + strings.Repeat("a,", 119) + "]"

var ordinary = []string{
	"a: '" + dense + "''" + dense + "'\nb: c\n",
	`{"a":"\"` + dense + `\\","b":["c",1]}`,
	"\uFEFFa: b # " + dense + "\r\n# " + dense + "\r\nc: d\r\n",
	"vms:\n- name: a\n  data: |\n    - " + dense + "\n\n    x: 'y\n  more: >2-\n      z\n    " + dense + "\n- {name: b}\n",
	"a: it's " + dense + "\n  \"" + dense + "\nb: &x !!str 52:54:00:00:00:01\n",
	"a: [::1, {b: ::/0}] # " + dense + "\n",
	"%YAML 1.1\n---\n? a\n: - [b, {c: fe80::1}]\n",
}

func TestScalarsAndCommentsAreNotCountedByTheirContent(t *testing.T) {
	for _, text := range ordinary {
		values := parsedValues([]byte(text))
		require.NotZero(t, values, text)
		require.InDelta(t, values+2, Count([]byte(text), math.MaxInt), 2, text)
	}
}

var pieces = []string{
	"a", "a: ", "a:", ": ", ":", "- ", "-", "? ", "?", "\n", "\n", "\n ", "\n  ", "\n   ", " ", "\t", "\r", "\u2028", "\uFEFF", "é",
	"[", "]", "{", "}", ",", "'", `"`, `"a"`, `\`, "#", " #", "|", "|\n", ">1\n", "|2-\n", "!", "!a ", "&a ", "*a", "&a", "&", "!<", ">", "!a", "::",
	"---", "--- ", "...", "%",
}

// assemble makes a text of pieces and dense lists.
func assemble(choices []byte) (text []byte) {
	for _, c := range choices {
		if i := int(c) % (len(pieces) + 5); i < len(pieces) {
			text = append(text, pieces[i]...)
		} else {
			text = append(text, "[a,a,a,a,a,a,a,a,a]"...)
		}
	}
	return text
}

func requireUpperBound(t *testing.T, text []byte) {
	if count, values := Count(text, math.MaxInt), parsedValues(text); count < values {
		t.Fatalf("counted %d of %d values in %q", count, values, text)
	}
}

func TestCountIsAnUpperBound(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for i := range 20_000 {
		choices := make([]byte, 2+i%8)
		_, _ = random.Read(choices)
		requireUpperBound(t, assemble(choices))
	}
}

func FuzzCount(f *testing.F) {
	for _, text := range ordinary {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		requireUpperBound(t, text)
		requireUpperBound(t, assemble(text))
		alloctest.Within(t, 16<<20+64*int64(len(text)), func() { _, _ = Parse(text, 4096) })
	})
}

func TestExcessIsRefusedBeforeTheWork(t *testing.T) {
	const n, values = 100_000, "more than 4096 keys and values"
	var keys, aliases strings.Builder
	for i := range limits.YAMLKeys + 1 {
		fmt.Fprintf(&keys, "k%d:\n", i)
		fmt.Fprintf(&aliases, "- &a%d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for _, c := range [][2]string{
		{"[" + strings.Repeat("a,", n) + "]", values},
		{strings.Repeat("-\n", n), values},
		{"[" + strings.Repeat(`"" `, n), values},
		{"a: |\n b\nc: {" + strings.Repeat("a,", n) + "}", "line 3: the text has " + values},
		{"\xff\xfe[\x00" + strings.Repeat("a\x00,\x00", n), values},
		{strings.Repeat("[", n), "nested deeper than 32"},
		{strings.Repeat("- ", n), "nested deeper than 32"},
		{"%TAG ! " + strings.Repeat("a", n) + "\n---\n" + strings.Repeat("- !a\n", 1000), "directives"},
		{keys.String(), "513 keys, at most 512"},
		{"a: b\n---\n- &a0 x\n" + aliases.String(), "found multiple"},
	} {
		text := []byte(c[0])
		alloctest.Within(t, 4<<20, func() {
			_, err := Parse(text, 4096)
			require.ErrorContains(t, err, c[1], "%.40q", text)
		})
	}
}
