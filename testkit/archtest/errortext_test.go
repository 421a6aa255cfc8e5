package archtest

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestErrorsAreToldApartByCode finds code that searches the text of an API error, or searches for a sentinel's text.
func TestErrorsAreToldApartByCode(t *testing.T) {
	matching := regexp.MustCompile(`strings\.(Contains|HasPrefix|HasSuffix)\((\w+\.Found\b|.*\bErr[A-Z]\w*\.Error\(\))|\bfound\??\.(includes|startsWith|endsWith)\("`)
	require.Regexp(t, matching, `strings.Contains(e.Found, "no such VM")`)
	require.Regexp(t, matching, `strings.Contains(text, bundle.ErrValue.Error())`)
	require.Regexp(t, matching, `data?.found?.includes("no such VM")`)
	for name, text := range tree(t) {
		source := slices.Contains([]string{".go", ".ts", ".tsx"}, path.Ext(name)) && !strings.HasSuffix(name, "_test.go") && !within(name, "qemu-tests")
		if source && matching.Match(text) {
			t.Errorf("%s has %s; use the code of the error, or api/errcode/released.go", name, matching.Find(text))
		}
	}
}
