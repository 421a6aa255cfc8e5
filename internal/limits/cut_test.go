package limits

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"
)

func TestCutKeepsBothEndsAndWholeCharacters(t *testing.T) {
	require.Equal(t, "short", Cut("short", 5))
	require.Equal(t, "open aaaa...ull", Cut("open "+strings.Repeat("a", 99)+": full", 15))
	for most := 3; most < 40; most++ {
		cut := Cut(strings.Repeat("a€😀", 20), most)
		require.LessOrEqual(t, len(cut), most)
		require.True(t, utf8.ValidString(cut), "%q", cut)
	}
	require.Len(t, Quote(strings.Repeat("a", MiB)), QuotedText+2)
}
