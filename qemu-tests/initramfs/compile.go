package initramfs

import (
	"bytes"
	"context"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/u-root/gobusybox/src/pkg/bb"
	"github.com/u-root/gobusybox/src/pkg/golang"
)

// busyboxTags leave out the shell's line editor, which would fill a serial line with
// escape sequences, and HTTP/2, as the image does.
var busyboxTags = []string{"goshsmall", "nethttpomithttp2"}

// busybox links several commands of the module in dir into one binary.
//
// gobusybox only generates the source. Its own build passes -a, which bypasses Go's
// build cache and compiles the standard library each time.
func busybox(ctx context.Context, dir string, commands []string) ([]byte, error) {
	// A program that was built with -trimpath does not know where the toolchain is.
	goroot, err := goCommand(ctx, dir, nil, "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	module, err := os.MkdirTemp("", "ringo-busybox-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(module)
	env := golang.Default(golang.DisableCGO(), golang.WithGOOS("linux"), golang.WithGOARCH("amd64"),
		golang.WithBuildTag(busyboxTags...), golang.WithWorkingDir(dir), golang.WithGOROOT(strings.TrimSpace(string(goroot))))
	var messages bytes.Buffer
	err = bb.BuildBusybox(log.New(&messages, "", 0), &bb.Opts{Env: env, GenSrcDir: module, CommandPaths: commands, GenerateOnly: true})
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, messages.Bytes())
	}
	return compile(ctx, module, []string{"GOWORK=off"}, "-mod=vendor", "-tags", strings.Join(busyboxTags, ","), ".")
}

// program builds a static program of this project for a Linux guest of that
// architecture.
func program(ctx context.Context, root, arch, pkg string) ([]byte, error) {
	return compile(ctx, root, []string{"GOARCH=" + arch}, pkg)
}

// compile runs a reproducible "go build" in dir and returns the binary.
func compile(ctx context.Context, dir string, env []string, args ...string) ([]byte, error) {
	tmp, err := os.MkdirTemp("", "ringo-program-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(tmp)
	binary := filepath.Join(tmp, "program")
	build := []string{"build", "-trimpath", "-buildvcs=false", "-ldflags=-s -w -buildid=", "-o", binary}
	if _, err := goCommand(ctx, dir, env, append(build, args...)...); err != nil {
		return nil, err
	}
	return os.ReadFile(binary)
}

// goCommand runs the go command in dir for a static Linux guest on amd64, unless env
// says otherwise.
func goCommand(ctx context.Context, dir string, env []string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir = dir
	cmd.Env = append(append(os.Environ(), "CGO_ENABLED=0", "GOOS=linux", "GOARCH=amd64"), env...)
	var errOut bytes.Buffer
	cmd.Stderr = &errOut
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s in %s: %w\n%s", strings.Join(args, " "), dir, err, errOut.Bytes())
	}
	return out, nil
}
