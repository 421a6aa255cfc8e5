package tier

import (
	_ "embed"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// DependsOn rests on what the go command records of a test, so the real one judges it.
func TestDependsOnEndsTheCachedResult(t *testing.T) {
	dir, old := t.TempDir(), time.Now().Add(-time.Hour)
	write := func(name, text string) {
		name = filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
		require.NoError(t, os.WriteFile(name, []byte(text), 0o600))
		require.NoError(t, os.Chtimes(name, old, old))
	}
	cached := func() bool {
		test := exec.CommandContext(t.Context(), "go", "test", "-vet=off", ".")
		test.Dir = dir
		out, err := test.CombinedOutput()
		require.NoError(t, err, "%s", out)
		return strings.Contains(string(out), "(cached)")
	}
	write("go.mod", "module example\ngo 1.26\n")
	write("cache.go", cacheSource)
	write("a_test.go", `package tier
		import "testing"
		type Failer = *testing.T
		func Test(t *testing.T) { DependsOn(t, "scripts") }`)
	write("scripts/deep/a.sh", "first")
	write("other/b.sh", "first")

	cached()
	write("other/b.sh", "another length")
	require.True(t, cached())
	write("scripts/deep/a.sh", "another length")
	require.False(t, cached())
}

//go:embed cache.go
var cacheSource string
