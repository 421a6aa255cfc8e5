package store

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestLiteralDoesNotDependOnEarlierTexts(t *testing.T) {
	samples := []string{"\n", "a", "\x00", "é\n", strings.Repeat("b", sectionSize), strings.Repeat("c: d\n", sectionSize/2)}
	rapid.Check(t, func(t *rapid.T) {
		var l literal
		var parts []string
		for range 20 {
			from := rapid.IntRange(0, len(parts)).Draw(t, "from")
			to := rapid.IntRange(from, len(parts)).Draw(t, "to")
			parts = slices.Replace(parts, from, to, rapid.SliceOfN(rapid.SampledFrom(samples), 0, 3).Draw(t, "new")...)
			text := []byte(strings.Join(parts, ""))
			want, wantUnwritten := new(literal).appendTo(nil, "node", pieces{text})
			got, unwritten := l.appendTo(nil, "node", cutAtRandom(t, text))
			require.Equal(t, want, got)
			require.Equal(t, wantUnwritten, unwritten)
		}
	})
}

func cutAtRandom(t *rapid.T, text []byte) (cut pieces) {
	for range rapid.IntRange(0, 2).Draw(t, "cuts") {
		before := rapid.IntRange(0, max(0, len(text)-1)).Draw(t, "before")
		if at := bytes.LastIndexByte(text[:before], '\n') + 1; at > 0 {
			cut = append(cut, text[:at])
			text = text[at:]
		}
	}
	return append(cut, text)
}
