package archtest

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestPagesKeepTheirBudgets(t *testing.T) {
	total, wrong := CountWords(os.DirFS(root(t)))
	t.Logf("the manual has %d words", total)
	require.Empty(t, wrong)
}

func TestCountWords(t *testing.T) {
	full := strings.Repeat("| word ", 1200)
	total, wrong := CountWords(fstest.MapFS{"docs/operate/a.md": {Data: []byte(full + "<!-- generated: x -->\na b\n<!-- end -->")}, "docs/operate/b.md": {Data: []byte(full + "1")}})
	require.Equal(t, 2401, total)
	require.Equal(t, []string{"docs/operate/b.md has 1201 words; its budget is 1200"}, wrong)

	_, wrong = CountWords(fstest.MapFS{"README.md": {Data: []byte(strings.Repeat("word ", 80_001))}})
	require.Equal(t, []string{"the manual has 80001 hand-written words; its budget is 80000"}, wrong)
}
