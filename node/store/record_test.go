package store

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v4"

	"ringo/testkit/alloctest"
)

func TestRecordOfManyVMsOpens(t *testing.T) {
	want := record{Format: formatVersion, NVRAM: nvrams{}, Node: "vms:\n" + strings.Repeat("- {name: a, tags: [a, b, c, d]}\n", 20_000)}
	for i := range 1000 {
		want.NVRAM[fmt.Sprint("vm", i)] = "AAAA"
	}
	text, err := yaml.Dump(want, yaml.WithLineWidth(-1))
	require.NoError(t, err)
	var got record
	require.NoError(t, got.decode(text))
	require.Equal(t, want, got)
}

func TestForgedRecordIsRefusedBeforeItIsParsed(t *testing.T) {
	text := []byte("format: 1\njourneys: [" + strings.Repeat("{},", 1<<20) + "]")
	alloctest.Within(t, 1<<20, func() { require.ErrorContains(t, new(record).decode(text), "keys and values") })
}

func FuzzRecordHoldsAnyText(f *testing.F) {
	for _, text := range []string{
		"", "\n", " \n", "a", "a\n", "a\n\n\n", "\n\n  a\n \n", "\ta\n\t\n", "a\n  ", "---\n...\n# c\n", "format: 2\n",
		"a\r\nb", "a\u0085b", "a\u2028b", "\uFEFFa", "\x00\x7f", "é\u00A0😀\n", "\uFFFE",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if !utf8.ValidString(text) {
			return // no ringo.yaml
		}
		want := record{Format: formatVersion, NVRAM: nvrams{"true": "AAAA", "1": "1234"}, Seal: "sda/x"}
		data, err := want.encode([]byte(text), []byte("vms: []\n"+text), nil)
		require.NoError(t, err)
		var got record
		require.NoError(t, got.decode(data), "%s", data)
		want.Bundle, want.Node = text, "vms: []\n"+text
		require.Equal(t, want, got)
	})
}
