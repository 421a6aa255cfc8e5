package archtest

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestLongPagesAreSplit(t *testing.T) {
	require.Empty(t, LongPages(os.DirFS(root(t))))
}

func TestLongPages(t *testing.T) {
	full := strings.Repeat("| word ", 1500)
	wrong := LongPages(fstest.MapFS{
		"docs/operate/generated.md": {Data: []byte(full + "<!-- generated: x -->\na b\n<!-- end -->")},
		"docs/operate/output.md":    {Data: []byte(full + "\n```\na b\n```\n")},
		"docs/operate/long.md":      {Data: []byte(full + "1")},
		"docs/reference/api.md":     {Data: []byte(strings.Repeat("word ", 100_000))},
	})
	require.Equal(t, []string{"docs/operate/long.md has 1501 words, more than 1500; split it by topic"}, wrong)
}
