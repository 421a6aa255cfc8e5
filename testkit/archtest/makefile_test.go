package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// makeTree is a clean checkout with a space in its path, in which scripts stand in for
// the go command, the build of the page and the installer.
type makeTree struct {
	t   *testing.T
	dir string
}

func newMakeTree(t *testing.T) makeTree {
	if _, err := exec.LookPath("make"); err != nil {
		tier.Missing(t, "make is not installed")
	}
	m := makeTree{t, filepath.Join(t.TempDir(), "my ringo")}
	m.script("build/toolchain/bin/go", "")
	m.script("scripts/install.sh", "")
	m.script("scripts/filesystems.sh", "")
	m.script("qemu-tests/cases/testdata/filesystems-init", "")
	m.script("scripts/debian.sh", "")
	m.script("scripts/debootstrap.sh", "")
	m.script("scripts/installer.sh", "")
	m.script("scripts/page.sh", "")
	m.script("scripts/with-test-flags.sh", `exec "$@"`)
	m.script("cmd/ringo/calls.pgo", "")
	for _, name := range []string{"Makefile", "demo", "testkit", "cmd/ringo/build.flags", "cmd/ringo/link.flags", "scripts/stage.sh"} {
		require.NoError(t, os.Symlink(filepath.Join(root(t), name), filepath.Join(m.dir, name)))
	}
	return m
}

func (m makeTree) script(name, text string) {
	name = filepath.Join(m.dir, name)
	require.NoError(m.t, os.MkdirAll(filepath.Dir(name), 0o755))
	require.NoError(m.t, os.WriteFile(name, []byte("#!/bin/sh\n"+text+"\n"), 0o755))
}

func (m makeTree) make(args ...string) (string, error) {
	cmd := exec.Command("make", args...)
	cmd.Dir, cmd.Env = m.dir, append(os.Environ(), "MAKEFLAGS=")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestMakeInstallsGoBeforeItsUse(t *testing.T) {
	m := newMakeTree(t)
	use := regexp.MustCompile(`install\.sh (go|generator|staticcheck)\b|\bgo (build|run|test|vet)\b|gofmt`)
	for _, target := range []string{"run", "run-bochs", "cluster", "test", "test-all", "race", "bench", "soak", "image", "ringoctl", "iso", "pxe", "dist", "guests", "lint"} {
		out, err := m.make("-n", target)
		require.NoError(t, err, out)
		require.Equal(t, "install.sh go", use.FindString(out), "make %s", target)
	}
}

func TestMakeInPathWithSpace(t *testing.T) {
	m := newMakeTree(t)
	m.script("build/toolchain/bin/go", `for a; do case $a in -pgo=*) [ -f "${a#-pgo=}" ] || exit 1 ;; esac; done`)
	m.script("build/bin/mkimage", "")
	m.script("build/bin/mkdemo", `echo "flags: $GOFLAGS"`)
	out, err := m.make("image", "ringoctl", "test-image", "guests")
	require.NoError(t, err, out)
	require.Regexp(t, `flags: .* "-pgo=[^"]*/my ringo/cmd/ringo/calls.pgo"`, out, "go splits GOFLAGS at spaces outside quotes")
}

// TestMakeChecksTheTypes: "make test" checks the page's types, and an image needs a page that builds.
func TestMakeChecksTheTypes(t *testing.T) {
	m := newMakeTree(t)
	out, err := m.make("-n", "test")
	require.NoError(t, err, out)
	require.Regexp(t, `(?s)install\.sh typescript\n.*page\.sh check\n`, out)
	m.script("build/bin/mkimage", "")
	m.script("scripts/page.sh", "echo syntax error; exit 1")
	out, err = m.make("image")
	require.Error(t, err, out)
	require.Contains(t, out, "syntax error")
}

// TestLockFileNamesNoRegistry: npm writes the address of the mirror that it has used, unless
// frontend/web/.npmrc keeps it from that.
func TestLockFileNamesNoRegistry(t *testing.T) {
	lock, err := os.ReadFile(filepath.Join(root(t), "frontend/web/package-lock.json"))
	require.NoError(t, err)
	require.NotContains(t, string(lock), `"resolved"`)
}

// TestMakeInstallsOneStepAtATime: apt-get fails while another holds its lock.
func TestMakeInstallsOneStepAtATime(t *testing.T) {
	m := newMakeTree(t)
	m.script("scripts/install.sh", "mkdir lock && sleep 0.1 && rmdir lock")
	m.script("build/bin/mkimage", "")
	out, err := m.make("-j", "image")
	require.NoError(t, err, out)
}

// TestInstallerWaitsForAnother: "make run" and "make test" call it side by side.
func TestInstallerWaitsForAnother(t *testing.T) {
	m := newMakeTree(t)
	installer, err := os.ReadFile(filepath.Join(root(t), "scripts/install.sh"))
	require.NoError(t, err)
	m.script("scripts/install.sh", string(installer))
	m.script("build/toolchain/bin/dpkg-query", "mkdir lock && sleep 0.1 && rmdir lock && printf installed")
	m.script("build/toolchain/bin/apt-get", "exit 1")
	m.script("build/toolchain/bin/sudo", "exit 1")
	out, err := m.make("-j", "SIDE_BY_SIDE=1", "need-emulator", "need-xz", "need-e2fsprogs")
	require.NoError(t, err, out)
}

// What users install is compiled without the flags of the tests.
func TestOnlyMakeTestHasTheTestFlags(t *testing.T) {
	t.Setenv("GOFLAGS", "")
	m := newMakeTree(t)
	m.script("scripts/with-test-flags.sh", `GOFLAGS=-gcflags=-l exec "$@"`)
	m.script("build/toolchain/bin/go", `[ "$1" = env ] || echo "flags: $GOFLAGS"`)
	m.script("build/bin/testreport", "cat")
	out, err := m.make("test", "SOURCES=need-go", "TESTED=need-go", "provider")
	require.NoError(t, err, out)
	test, provider, _ := strings.Cut(out, "./cmd/mkdist")
	require.Contains(t, test, "flags: -gcflags=-l")
	require.Contains(t, provider, "flags: ")
	require.NotContains(t, provider, "-gcflags")
}

// TestMakeTestFailsWithAnyPart runs the recipe alone, with a reporter that always succeeds.
func TestMakeTestFailsWithAnyPart(t *testing.T) {
	m := newMakeTree(t)
	m.script("build/bin/testreport", "cat")
	for failing, passes := range map[string]bool{"nothing": true, "list*": false, "*ringo/unit*": false, "*./qemu-tests/cases": false} {
		m.script("build/toolchain/bin/go", `echo ringo/unit; case "$*" in `+failing+`) exit 1 ;; esac`)
		out, err := m.make("test", "SOURCES=need-go", "TESTED=need-go")
		require.Equal(t, passes, err == nil, "go %s fails: %s", failing, out)
	}
}

func TestMakeTestPrintsTheTimeOfEachStage(t *testing.T) {
	m := newMakeTree(t)
	m.script("build/bin/testreport", "cat")
	m.script("build/toolchain/bin/go", `echo "ringo/unit: go $*"`)
	out, err := m.make("test", "SOURCES=need-go", "TESTED=need-go")
	require.NoError(t, err, out)
	require.Regexp(t, `(stage +\d+ min \d\d s  .+\n){4}`, out)
	require.Regexp(t, `go test -json -vet off -timeout \w+ -p`, out, "unit tests use Go's cache")
	require.Regexp(t, `go test .*-count 1 .*./qemu-tests/cases`, out, "emulated machines do not")
}

func TestANewProfileIsRecordedWithoutTheOldOne(t *testing.T) {
	m := newMakeTree(t)
	out, err := m.make("-n", "image", "ARGS=--pgo cmd/ringo/calls.pgo")
	require.NoError(t, err, out)
	require.Regexp(t, `go build -pgo=off .* ./cmd/ringo\n`, out)
}
