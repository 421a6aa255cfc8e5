package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ringo/qemu-tests/peer"
)

// common are the arguments of every VM: the PC that QEMU gives by default, with
// KVM's own interrupt controllers and nothing that the guests do not need. A guest
// that powers off leaves its QEMU there to be measured.
var common = []string{
	"-L", "/usr/share/qemu", "-accel", "kvm", "-machine", "q35", "-cpu", "host", "-nodefaults", "-nic", "none",
	"-vga", "none", "-display", "none", "-serial", "stdio", "-no-reboot", "-no-shutdown",
}

func qemu(args []string) *exec.Cmd {
	cmd := exec.Command("/usr/bin/qemu-system-x86_64", slices.Concat(common, args)...)
	cmd.Stderr = os.Stdout
	return cmd
}

// run carries out a job.
func run(j peer.Job) (peer.Result, error) {
	r := peer.Result{Job: j.Name}
	if j.Command != nil {
		return r, onConsole(j.Command)
	}
	if j.Detached {
		return r, startDetached(j.Args)
	}
	until, err := regexp.Compile(j.Until)
	if err == nil && j.Pinned > 0 {
		err = set("/sys/module/kvm/parameters/halt_poll_ns", 0)
		j.Args = append(j.Args, "-name", "guest,debug-threads=on")
	}
	if err == nil && (j.Paging != nil || j.Servers > 0) {
		err = startSwap()
	}
	if err != nil {
		return r, err
	}
	if j.Servers > 0 {
		r.Crowd, err = crowd(j)
		return r, err
	}
	cmd := qemu(j.Args)
	console, err := cmd.StdoutPipe()
	if err != nil {
		return r, err
	}
	if err := cmd.Start(); err != nil {
		return r, err
	}
	if err := pin(cmd.Process.Pid, j.Pinned); err != nil {
		_ = cmd.Process.Kill()
		return r, errors.Join(err, cmd.Wait())
	}
	if j.Paging != nil {
		if r.Out, r.In, err = page(j.Paging, cmd.Process.Pid, console); err != nil {
			_ = cmd.Process.Kill()
			return r, errors.Join(err, cmd.Wait())
		}
		return r, byItself(cmd.Wait())
	}
	if j.Sampled {
		return r, sample(console)
	}
	if j.Until == "" {
		_, _ = io.Copy(os.Stdout, console)
		return r, byItself(cmd.Wait())
	}
	found := follow(console, until)
	if found {
		r.Exits, r.Memory, err = measure(cmd.Process.Pid)
	}
	_ = cmd.Process.Kill()
	ended := cmd.Wait()
	if !found {
		err = fmt.Errorf("the guest ended before it said %s (%v)", j.Until, ended)
	}
	return r, err
}

// onConsole runs a program that has the console to itself.
func onConsole(command []string) error {
	if err := loopbackUp(); err != nil {
		return err
	}
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Env = []string{"PATH=/usr/bin", "HOME=/tmp", "TMPDIR=/tmp/."} // QEMU replaces /tmp by /var/tmp
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stdout
	return cmd.Run()
}

// byItself judges how QEMU ended. Its debug-exit device makes 2n+1 of the value n,
// so that a guest that is content with itself gives 1.
func byItself(err error) error {
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() == 1 {
		return nil
	}
	return fmt.Errorf("QEMU ended with: %v", err)
}

// follow copies the guest's console until the text has come. It says whether it has.
func follow(console io.Reader, until *regexp.Regexp) bool {
	var seen []byte
	piece := make([]byte, 4096)
	for {
		n, err := console.Read(piece)
		_, _ = os.Stdout.Write(piece[:n])
		seen = append(seen, piece[:n]...)
		if until.Match(seen) {
			return true
		}
		if err != nil {
			return false
		}
	}
}

// exitsFile has the exits of all VMs.
const exitsFile = "/sys/kernel/debug/kvm/exits"

// measure gives the exits of the one VM that there is, and the memory of its
// process beside the guest's RAM.
func measure(pid int) (exits, memory uint64, err error) {
	text, err := os.ReadFile(exitsFile)
	if err != nil {
		return 0, 0, err
	}
	exits, err = strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return 0, 0, err
	}
	maps, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps", pid))
	return exits, ownMemory(string(maps)), err
}

// ownMemory adds up the private memory of a process, in bytes, but for the
// largest mapping: that is the guest's RAM. maps is the text of /proc/PID/smaps.
func ownMemory(maps string) uint64 {
	var sum, largest, ofLargest, size uint64
	for line := range strings.Lines(maps) {
		field := strings.Fields(line)
		if len(field) != 3 || field[2] != "kB" {
			continue
		}
		kib, _ := strconv.ParseUint(field[1], 10, 64)
		switch field[0] {
		case "Size:":
			size = kib
		case "Anonymous:":
			sum += kib
			if size > largest {
				largest, ofLargest = size, kib
			}
		}
	}
	return (sum - ofLargest) << 10
}
