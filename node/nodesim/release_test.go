package nodesim

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/internal/release"
	"ringo/testkit/deterministic"
	"ringo/testkit/nodeseeds"
)

// releasedVersion is a release that can be linked into the simulation.
type releasedVersion struct {
	commit string
	level  release.Level
}

var (
	release04 = releasedVersion{"6a4c0055", release.Level04}
	release03 = releasedVersion{"51955e2c", release.Level03}
)

// releaseOfSeed returns the version that one member runs in a seed above nodeseeds.Release03.
func releaseOfSeed(seed uint64) releasedVersion {
	if seed > nodeseeds.Release04 {
		return release04
	}
	return release03
}

// releasedBoot is a machine's run of the released version, whose types this package cannot name.
type releasedBoot struct {
	// disk returns a disk of a VM that runs; nil if it does not run here.
	disk     func(vm string, i int) guestDisk
	state    func() []byte // encoded; nil if the node has none
	cutPower func()
}

// buildWithRelease links the source of a released version into the simulation, as the module released.
func buildWithRelease(t *testing.T, version releasedVersion) simulation {
	git := exec.CommandContext(t.Context(), "git", "archive", version.commit)
	git.Dir = "../.."
	archive, err := git.Output()
	if err != nil {
		t.Skipf("this checkout does not have release %v: %v", version.level, err)
	}
	dir := t.TempDir()
	unpackAsModule(t, archive, filepath.Join(dir, "released"))
	for name, more := range map[string]string{"go.mod": "require released v0.0.0\nreplace released => " + filepath.Join(dir, "released") + "\n", "go.sum": ""} {
		text, err := os.ReadFile("../../" + name)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), append(text, more...), 0o600))
	}
	stub, err := os.ReadFile("releasestub_test.go")
	require.NoError(t, err)
	boot, err := os.ReadFile("testdata/releaseboot.go.txt")
	require.NoError(t, err)
	return buildWith(t, []string{"-modfile", filepath.Join(dir, "go.mod")}, deterministic.Edit{File: "releasestub_test.go", Old: string(stub), New: string(boot)})
}

// library is a module of which the released version gets its own copy, since a program links one version of each.
type library struct {
	module string
	copy   string // its folder in the module released
	part   string // the folder that is copied
}

var copiedLibraries = []library{
	{"github.com/danielgtaylor/huma/v2", "huma", "."}, // it has global hooks that each version sets
	{"gvisor.dev/gvisor", "gvisor", "pkg"},            // its API is not stable
}

// source returns the library's files, in the version that the module in dir requires.
func (l library) source(t *testing.T, dir string) fs.FS {
	download := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", l.module)
	download.Dir = dir
	answer, err := download.Output()
	require.NoError(t, err, "%s", answer)
	var module struct{ Dir string }
	require.NoError(t, json.Unmarshal(answer, &module))
	return os.DirFS(module.Dir)
}

// unpackAsModule unpacks the project's source without its tests, and renames its module.
func unpackAsModule(t *testing.T, archive []byte, dir string) {
	names := []string{`"ringo/`, `"released/`, "module ringo\n", "module released\n"}
	for _, l := range copiedLibraries {
		names = append(names, `"`+l.module, `"released/`+l.copy)
	}
	rename := strings.NewReplacer(names...)
	write := func(name string, data []byte) {
		if strings.HasSuffix(name, "_test.go") {
			return
		}
		if strings.HasSuffix(name, ".go") || name == "go.mod" {
			data = []byte(rename.Replace(string(data)))
		}
		require.NoError(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
	}
	r := tar.NewReader(bytes.NewReader(archive))
	for h, err := r.Next(); !errors.Is(err, io.EOF); h, err = r.Next() {
		require.NoError(t, err)
		if h.Typeflag == tar.TypeReg {
			data, err := io.ReadAll(r)
			require.NoError(t, err)
			write(h.Name, data)
		}
	}
	for _, l := range copiedLibraries {
		source := l.source(t, dir)
		require.NoError(t, fs.WalkDir(source, l.part, func(name string, _ fs.DirEntry, err error) error {
			if kind := filepath.Ext(name); err != nil || kind != ".go" && kind != ".s" {
				return err
			}
			data, err := fs.ReadFile(source, name)
			write(filepath.Join(l.copy, name), data)
			return err
		}))
	}
}

func TestTheLastReleaseIsSimulated(t *testing.T) {
	script, err := os.ReadFile("../../scripts/released.sh")
	require.NoError(t, err)
	require.Contains(t, string(script), `RELEASES="`+release04.commit)
}

// checkSameState fails if a member of the released version has made another state of the same log.
func (w *world) checkSameState(old *releasedBoot, now *state.State) {
	theirs, err := state.Decode(old.state())
	if err != nil || theirs.Sum != now.Sum {
		return
	}
	if w.layout.below(release.Level04) {
		theirs.Policy.Level = now.Policy.Level // such a release drops it, and no change depends on it
	}
	for name, m := range theirs.Members {
		if ours := now.Members[name]; ours != nil {
			m.LogSize = ours.LogSize // all releases drop it, and no change depends on it
		}
	}
	if a, b := theirs.Encode(), now.Encode(); !bytes.Equal(a, b) {
		w.failf("the released version has the state\n%s\nand this one\n%s", a, b)
	}
}
