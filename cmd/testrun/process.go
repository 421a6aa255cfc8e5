package main

import (
	"context"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"
)

// graceTime is how long processes may take to end after an interrupt, before they are killed.
var graceTime = 10 * time.Second

// environment returns the environment for all commands. It drops the variables
// by which the caller could change the tier.
func environment() []string {
	return append(slices.DeleteFunc(os.Environ(), func(v string) bool {
		name, _, _ := strings.Cut(v, "=")
		return name == "RINGO_QUICK" || name == "RINGO_SOAK" || name == "RINGO_REQUIRE_QEMU"
	}), "RINGO_REQUIRE_QEMU=1")
}

// runGroup runs a command in a process group and with a temporary folder of its own, and leaves nothing of
// either behind. Emulators have their own groups, and end with the test that started them. read gets
// the command's output.
func runGroup(ctx context.Context, dir string, env, args []string, read func(io.Reader)) error {
	temporary, err := os.MkdirTemp("", "t") // short, since tests make sockets in it
	if err != nil {
		return err
	}
	defer os.RemoveAll(temporary)
	// Tests that run as root start their servers as another user.
	if err := os.Chmod(temporary, 0o711); err != nil {
		return err
	}
	// With a file as its output, Wait does not limit how long read may take after the command has ended.
	output, input, err := os.Pipe()
	if err != nil {
		return err
	}
	defer output.Close()
	defer input.Close()
	c := exec.CommandContext(ctx, args[0], args[1:]...)
	c.Dir = dir
	c.Env = slices.Concat(environment(), env, []string{"TMPDIR=" + temporary})
	c.Stdout = input
	c.Stderr = input
	c.SysProcAttr, c.WaitDelay = &syscall.SysProcAttr{Setpgid: true}, graceTime
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGINT) }
	if err := c.Start(); err != nil {
		return err
	}
	ended := make(chan error)
	go func() {
		err := c.Wait()
		_ = syscall.Kill(-c.Process.Pid, syscall.SIGKILL) // usually nothing is left
		_ = input.Close()
		ended <- err
	}()
	read(output)
	return <-ended
}

// runMake makes a prerequisite. It stays in the terminal's process group, where sudo can ask for a password.
func runMake(ctx context.Context, dir, target string, out io.Writer) error {
	c := exec.CommandContext(ctx, "make", "--no-print-directory", "SYSTEMS=-here", target)
	c.Dir = dir
	c.Stdout = out
	c.Stderr = out
	c.WaitDelay = graceTime
	c.Cancel = func() error { return c.Process.Signal(syscall.SIGTERM) }
	return c.Run()
}
