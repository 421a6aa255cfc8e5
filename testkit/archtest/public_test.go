package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// The go.mod and the program of the API page build, with the checkout beside them.
func TestAnotherModuleUsesThePublicPackages(t *testing.T) {
	page := string(tree(t)["docs/reference/api.md"])
	dir := t.TempDir()
	for name, start := range map[string]string{"go.mod": "module ", "main.go": "package main"} {
		block := regexp.MustCompile("(?s)```\\w*\n(" + start + ".*?)```").FindStringSubmatch(page)
		require.NotNil(t, block, "the page has no %s", name)
		text := strings.Replace(block[1], "../ringo", root(t), 1)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	// With these sums the build needs no checksum database.
	require.NoError(t, os.WriteFile(filepath.Join(dir, "go.sum"), tree(t)["go.sum"], 0o600))
	build := exec.Command("go", "build", "-mod=mod", "-o", os.DevNull)
	build.Dir = dir
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
}
