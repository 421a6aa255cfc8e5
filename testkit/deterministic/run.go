package deterministic

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// marker is set in the environment of the processes that Run starts.
const marker = "RINGO_DETERMINISTIC"

// Active reports whether Run has started this process.
func Active() bool { return os.Getenv(marker) != "" }

// Binary holds the tests of one package.
type Binary struct{ path string }

// Build compiles the tests of the package in the working directory into dir, with edits to
// the project's own files if any are given.
func Build(ctx context.Context, dir string, edits ...Edit) (*Binary, error) {
	return BuildWith(ctx, dir, nil, edits...)
}

// BuildWith builds a test binary like Build, and passes further flags to the go
// command.
func BuildWith(ctx context.Context, dir string, flags []string, edits ...Edit) (*Binary, error) {
	b := &Binary{filepath.Join(dir, "test")}
	build, err := command(ctx, dir, edits, "test", append([]string{"-c", "-vet=off", "-ldflags=-w", "-o", b.path}, flags...)...)
	if err != nil {
		return nil, err
	}
	if out, err := build.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("go test -c: %w\n%s", err, out)
	}
	return b, nil
}

// command returns a go command that compiles with the overlay, which it writes into dir.
func command(ctx context.Context, dir string, edits []Edit, verb string, args ...string) (*exec.Cmd, error) {
	paths, err := exec.CommandContext(ctx, "go", "env", "GOROOT", "GOMOD").Output()
	if err != nil {
		return nil, fmt.Errorf("go env: %w", err)
	}
	installed, goMod, _ := strings.Cut(strings.TrimSpace(string(paths)), "\n")
	// go refuses an overlay of the module cache, where a downloaded toolchain lies.
	goroot := filepath.Join(dir, "go")
	if err := os.Symlink(installed, goroot); err != nil {
		return nil, err
	}
	overlay, err := writeOverlay(goroot, dir, edits)
	if err != nil {
		return nil, err
	}
	// Inlining decides what is allocated, and so the order of maps whose keys
	// are addresses. A seed must behave the same under make and under a plain
	// go test, so the script's flags override any in GOFLAGS. "make test" uses the
	// same flags, and so has compiled most packages already.
	script := filepath.Join(filepath.Dir(goMod), "scripts", "with-test-flags.sh")
	args = slices.Concat([]string{filepath.Join(goroot, "bin", "go"), verb, "-overlay", overlay}, args)
	cmd := exec.CommandContext(ctx, script, args...)
	cmd.Env = append(os.Environ(), "GOROOT="+goroot, "GOTOOLCHAIN=local")
	return cmd, nil
}

// Run runs one test in a process of its own, in a new directory beside the binary, with env as
// its whole environment. It returns what the test has printed, and an error if it has failed.
// When ctx ends, the process prints its goroutines and exits.
func (b *Binary) Run(ctx context.Context, test string, env ...string) ([]byte, error) {
	dir, err := os.MkdirTemp(filepath.Dir(b.path), "run")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	run := exec.CommandContext(ctx, b.path, "-test.run", "^"+test+"$")
	run.Dir, run.Args[0] = dir, "test"
	// The heap profile takes samples at random. One can make a stack grow, which moves the heap.
	run.Env = append([]string{marker + "=1", "GOMAXPROCS=1", "GOGC=off", "GODEBUG=memprofilerate=0", "PWD=."}, env...)
	run.Cancel = func() error { return run.Process.Signal(syscall.SIGQUIT) }
	return run.CombinedOutput()
}
