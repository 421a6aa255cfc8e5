package yamltext

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"ringo/internal/limits"
	"ringo/testkit/alloctest"
)

func TestTagsAndAnchorsMayPrecedeALongText(t *testing.T) {
	userData := "data: |\n" + strings.Repeat("  a line of text\n", 1000)
	for _, line := range []string{
		"password: !pa$$", "list: [&a.b x, *a.b]", "a: !<tag:yaml.org,2002:str> b", "a: &web/1:2 b", "&k: b", "a: ! b",
		"a: !e%21x(1) {b: !!str , c: d}", "a: &x\"y b", "a: &x#y b", "\uFEFFa: b",
	} {
		text := []byte(line + "\n" + userData)
		_, err := Parse(text, 4096)
		require.NoError(t, err, line)
		requireUpperBound(t, text)
	}
}

func TestManyVMsAsPeopleSaveThem(t *testing.T) {
	var b strings.Builder
	b.WriteString("---\nvms:\n")
	for i := range 500 {
		fmt.Fprintf(&b, "# %s\n- &vm.%d\n  name: vm%[2]d # it's [new\n  tags: [a, b, c]\n  disks: [{volume: main/a}, {volume: main/b}]\n", dense[:100], i)
		b.WriteString("  notes: >-\n    \"a\n\n     \tb\n  cloud-init:\n    user-data: |+ # c\n      #cloud-config\n      runcmd:\n      - " + dense + "\n\n")
	}
	windows := strings.ReplaceAll(b.String(), "\n", "\r\n")
	wide, _ := binary.Append(nil, binary.LittleEndian, utf16.Encode([]rune(byteOrderMark+windows)))
	want := parsedValues([]byte(b.String()))
	require.Greater(t, want, 500*20)
	for name, text := range map[string][]byte{"LF": []byte(b.String()), "CRLF": []byte(windows), "UTF-16": wide} {
		require.InDelta(t, want, Count(text, math.MaxInt), float64(want)/10, name)
		require.NoError(t, check(text, ConfigValues(text)), name)
	}
}

// A node stores users' texts as strings, in whatever style the library chooses.
func TestStringsThatTheLibraryWritesCountAsOneValue(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for i := range 1000 {
		choices := make([]byte, 2+i%12)
		_, _ = random.Read(choices)
		text, err := yaml.Dump(map[string]string{"a": string(assemble(choices)), "b": "c"}, yaml.WithLineWidth(-1))
		require.NoError(t, err)
		if parsedValues(text) != 0 {
			require.LessOrEqual(t, Count(text, math.MaxInt), 8, "%q", text)
		}
	}
}

func TestDecodeTakesManyKeysButNoExcess(t *testing.T) {
	var keys, aliases strings.Builder
	for i := range 2 * limits.YAMLKeys {
		fmt.Fprintf(&keys, "k%d: v\n", i)
	}
	var all map[string]string
	require.NoError(t, Decode([]byte(keys.String()), 4096, &all))
	require.Len(t, all, 2*limits.YAMLKeys)

	for i := range 40 {
		fmt.Fprintf(&aliases, "- &a%d [*a%d, *a%[2]d]\n", i+1, i)
	}
	for _, text := range []string{"[" + strings.Repeat("a,", 100_000) + "]", "- &a0 x\n" + aliases.String(), "a\n---\n- &a0 x\n" + aliases.String()} {
		alloctest.Within(t, 2<<20, func() { require.Error(t, Decode([]byte(text), 4096, new(any))) })
	}
}
