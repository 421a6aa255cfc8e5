package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNoLargeTrackedFile(t *testing.T) {
	if _, err := os.Stat(filepath.Join(root(t), ".git")); err != nil {
		t.Skip("this tree is not a git checkout")
	}
	wrong, err := LargeTracked(root(t))
	require.NoError(t, err)
	require.Empty(t, wrong)
}

func TestLargeTracked(t *testing.T) {
	dir := t.TempDir()
	git := func(args ...string) {
		out, err := exec.Command("git", append([]string{"-C", dir}, args...)...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	for name, size := range map[string]int{"at the limit": maxTracked, "grö ßer": maxTracked + 1, "untracked": 2 * maxTracked, "deleted": 1} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), make([]byte, size), 0o644))
	}
	git("init")
	git("add", "at the limit", "grö ßer", "deleted")
	require.NoError(t, os.Remove(filepath.Join(dir, "deleted")))
	wrong, err := LargeTracked(dir)
	require.NoError(t, err)
	require.Equal(t, []string{"grö ßer is tracked and has 1048577 bytes; the limit is 1 MiB"}, wrong)
}
