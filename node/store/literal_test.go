package store

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestLiteralDoesNotDependOnEarlierTexts(t *testing.T) {
	pieces := []string{"\n", "a", "\x00", "é\n", strings.Repeat("b", sectionSize), strings.Repeat("c: d\n", sectionSize/2)}
	rapid.Check(t, func(t *rapid.T) {
		var l literal
		var parts []string
		for range 20 {
			from := rapid.IntRange(0, len(parts)).Draw(t, "from")
			to := rapid.IntRange(from, len(parts)).Draw(t, "to")
			parts = slices.Replace(parts, from, to, rapid.SliceOfN(rapid.SampledFrom(pieces), 0, 3).Draw(t, "new")...)
			text := []byte(strings.Join(parts, ""))
			want, _ := new(literal).appendTo(nil, "node", text)
			got, _ := l.appendTo(nil, "node", text)
			require.Equal(t, want, got)
		}
	})
}
