package netns

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
)

// outer is the variable in which a process tells the one that it starts its network namespace.
const outer = "RINGO_OUTER_NETNS"

// Inside reports whether this process is in a network namespace that Run has made.
func Inside() bool {
	own, err := os.Readlink("/proc/self/ns/net")
	parent := os.Getenv(outer)
	return err == nil && strings.HasPrefix(parent, "net:") && parent != own
}

// Run runs this program with some arguments in a new network namespace, and gives its exit code.
// The error says that there can be no such namespace.
func Run(args []string, stdout, stderr io.Writer) (code int, err error) {
	own, err := os.Readlink("/proc/self/ns/net")
	if err != nil {
		return 0, err
	}
	cmd := exec.Command("/proc/self/exe", args...)
	cmd.Env, cmd.Stdout, cmd.Stderr = append(os.Environ(), outer+"="+own), stdout, stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	if os.Getuid() != 0 {
		cmd.SysProcAttr.Cloneflags |= syscall.CLONE_NEWUSER
		cmd.SysProcAttr.UidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}
		cmd.SysProcAttr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
	}
	runtime.LockOSThread() // Linux takes the thread for the parent
	defer runtime.UnlockOSThread()
	if err := cmd.Start(); err != nil {
		return 0, fmt.Errorf("no network namespace: %w", err)
	}
	_ = cmd.Wait() // the code tells
	return cmd.ProcessState.ExitCode(), nil
}

// IP runs commands of ip(8), and refuses to outside such a namespace.
func IP(commands ...string) error {
	if !Inside() {
		return fmt.Errorf("ip %q: this process has no network namespace of its own", commands)
	}
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", commands, err, out)
	}
	return nil
}
