package compattest

import (
	"bytes"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"

	// The test reads these through the go command. The imports make Go's test cache notice when they change.
	_ "ringo/api/bundle"
	_ "ringo/api/client"
	_ "ringo/api/errcode"
	_ "ringo/api/v1"
)

const root = "../.."

// publicPackages are the packages whose exported names every later version keeps.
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
	return &apidiff.Module{Path: "ringo", Packages: all}
}

func TestPublicPackagesStayCompatible(t *testing.T) {
	now := loadPublic(t, root)
	for _, commit := range releases {
		t.Run(commit, func(t *testing.T) {
			archive, err := exec.Command("git", "-C", root, "archive", commit).Output()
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
