package disktest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// Ext4 makes a file system of a size such as "4M". files maps paths to contents, and options are passed to mke2fs. If
// mke2fs is not installed, tier.Missing ends the test.
func Ext4(t testing.TB, size string, files map[string]string, options ...string) []byte {
	t.Helper()
	tool, err := exec.LookPath("mke2fs")
	if err != nil {
		tool = "/sbin/mke2fs"
	}
	if _, err := os.Stat(tool); err != nil {
		tier.Missing(t, "mke2fs is not installed")
	}
	folder, name := t.TempDir(), filepath.Join(t.TempDir(), "image")
	for path, text := range files {
		require.NoError(t, os.MkdirAll(filepath.Join(folder, filepath.Dir(path)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(folder, path), []byte(text), 0o600))
	}
	out, err := exec.Command(tool, append(options, "-q", "-F", "-t", "ext4", "-d", folder, name, size)...).CombinedOutput()
	require.NoError(t, err, "%s", out)
	data, err := os.ReadFile(name)
	require.NoError(t, err)
	return data
}
