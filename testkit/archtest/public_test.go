package archtest

import (
	"bytes"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
)

// publicPackages are those whose exported names every later version keeps.
var publicPackages = []string{"./api/bundle", "./api/client", "./api/errcode", "./api/v1"}

// releases are the released commits.
var releases = []string{"6a4c0055", "51955e2c", "140b9c87", "d24fb62"}

func loadPublic(t *testing.T, dir string) *apidiff.Module {
	present := slices.DeleteFunc(slices.Clone(publicPackages), func(folder string) bool {
		_, err := os.Stat(filepath.Join(dir, folder))
		return err != nil // the package came after this release
	})
	require.NotEmpty(t, present)
	loaded, err := packages.Load(&packages.Config{Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, present...)
	require.NoError(t, err)
	require.Len(t, loaded, len(present))
	var all []*types.Package
	for _, p := range loaded {
		require.Empty(t, p.Errors)
		all = append(all, p.Types)
	}
	return &apidiff.Module{Path: Module, Packages: all}
}

func TestPublicPackagesStayCompatible(t *testing.T) {
	now := loadPublic(t, root(t))
	for _, commit := range releases {
		t.Run(commit, func(t *testing.T) {
			archive, err := exec.Command("git", "-C", root(t), "archive", commit).Output()
			if err != nil {
				t.Skipf("this checkout does not have the release (git fetch --unshallow gets it): %v", err)
			}
			dir := t.TempDir()
			unpack := exec.Command("tar", "-x", "-C", dir)
			unpack.Stdin = bytes.NewReader(archive)
			require.NoError(t, unpack.Run())
			for _, change := range apidiff.ModuleChanges(loadPublic(t, dir), now).Changes {
				if !change.Compatible {
					t.Error(change.Message)
				}
			}
		})
	}
}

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
