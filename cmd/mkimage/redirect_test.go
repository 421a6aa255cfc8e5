package main

import (
	"bytes"
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

// TestRedirect fails if a new Go ends a program in another way than the hooks expect. It tries the Go of this
// machine, and the one that builds releases.
func TestRedirect(t *testing.T) {
	tier.DependsOn(t, "testdata/panicking")
	makefile, err := os.ReadFile("../../Makefile")
	require.NoError(t, err)
	pinned := regexp.MustCompile(`(?m)^RELEASE_GO := (\S+)`).FindSubmatch(makefile)
	require.NotNil(t, pinned)
	for _, toolchain := range slices.Compact([]string{runtime.Version(), string(pinned[1])}) {
		t.Run(toolchain, func(t *testing.T) { testRedirect(t, toolchain) })
	}
}

func testRedirect(t *testing.T, toolchain string) {
	program := filepath.Join(t.TempDir(), "panicking")
	build := exec.Command("../../scripts/with-test-flags.sh", "go", "build", "-o", program, "./testdata/panicking")
	if toolchain != runtime.Version() {
		build.Env = append(os.Environ(), "GOTOOLCHAIN="+toolchain)
	}
	out, err := build.CombinedOutput()
	require.NoError(t, err, "%s", out)
	file, err := os.ReadFile(program)
	require.NoError(t, err)
	f, err := elf.NewFile(bytes.NewReader(file))
	require.NoError(t, err)
	symbols, err := f.Symbols()
	require.NoError(t, err)
	text := f.Section(".text")
	code := file[text.Offset:][:text.Size]

	linked := slices.Clone(code)
	lacking := slices.DeleteFunc(slices.Clone(symbols), func(s elf.Symbol) bool { return s.Name == "sync.fatal" })
	require.ErrorIs(t, redirect(code, text.Addr, lacking), errNoHook)
	require.True(t, bytes.Equal(linked, code), "some calls are redirected, and others are not")

	require.NoError(t, redirect(code, text.Addr, symbols))
	require.NoError(t, os.WriteFile(program, file, 0o700))
	for fault, want := range map[string]string{
		"panic":   "planted",
		"twice":   "planted",
		"goexit":  "planted",
		"nil":     "runtime error: invalid memory address or nil pointer dereference",
		"mutex":   "sync: unlock of unlocked mutex",
		"rwmutex": "sync: RUnlock of unlocked RWMutex",
		"map":     "concurrent map read and map write",
	} {
		out, err := exec.Command(program, fault, "in management").CombinedOutput()
		require.NoError(t, err, "%s", out)
		require.Regexp(t, "^survived "+want+` in main\.\S+ \(main\.go:\d+\), with 1 deferred call\n$`, string(out))

		out, err = exec.Command(program, fault).CombinedOutput()
		require.EqualError(t, err, "exit status 2", "%s", out)
		require.Regexp(t, "^(panic|fatal error): "+want+`(?s).*goroutine \d+.*main\.go`, string(out))
	}
}
