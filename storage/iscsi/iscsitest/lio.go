//go:build linux

package iscsitest

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// ErrNoLIO says that QEMU, the kernel or the RAM disk of the LIO VM is missing.
var ErrNoLIO = errors.New("the LIO VM is not there; make build/cache/initramfs-lio.cpio builds it")

// lioHang is how long the VM may take to boot or to answer before it counts as hung.
const lioHang = 5 * time.Minute

// LIO is the Linux kernel's target in an emulated machine, with two portals on loopback.
type LIO struct {
	Portals []string // HOST:PORT

	console  string // file with the kernel's messages and QEMU's
	commands io.Writer
	answers  *bufio.Scanner
	kill     func()
}

// StartLIO boots the VM from the files in a build folder, and keeps its console in dir.
// It has no target until Run creates one.
func StartLIO(build, dir string) (*LIO, error) {
	kernel, initrd := filepath.Join(build, "cache/vmlinuz-cloud"), filepath.Join(build, "cache/initramfs-lio.cpio")
	qemu, err := exec.LookPath("qemu-system-x86_64")
	for _, name := range []string{kernel, initrd} {
		if err == nil {
			_, err = os.Stat(name)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrNoLIO, err)
	}
	l := &LIO{console: filepath.Join(dir, "lio.log")}
	if l.Portals, err = freeAddresses(2); err != nil {
		return nil, err
	}
	network := fmt.Sprintf("user,id=san,restrict=on,hostfwd=tcp:%s-:3260,hostfwd=tcp:%s-:3261", l.Portals[0], l.Portals[1])
	err = l.start(exec.Command(qemu, "-accel", "tcg", "-smp", "1", "-m", "256", "-nodefaults", "-no-reboot", "-display", "none",
		"-chardev", "file,id=console,append=on,path="+strings.ReplaceAll(l.console, ",", ",,"), "-serial", "chardev:console", "-serial", "stdio",
		"-netdev", network, "-device", "virtio-net-pci,netdev=san,romfile=",
		"-kernel", kernel, "-initrd", initrd, "-append", "console=ttyS0 loglevel=5 panic=-1 no_timer_check"))
	if err != nil {
		return nil, err
	}
	if err := l.await("boot"); err != nil {
		l.Close()
		return nil, fmt.Errorf("%w\n%s", err, l.Console())
	}
	return l, nil
}

func (l *LIO) start(cmd *exec.Cmd) error {
	log, err := os.OpenFile(l.console, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stderr = log
	if l.commands, err = cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	l.answers = bufio.NewScanner(out)
	l.kill, err = startChild(cmd)
	return err
}

// Run sends a command and waits for its answer. qemu-tests/lioinit lists the commands.
func (l *LIO) Run(command string) error {
	if _, err := fmt.Fprintln(l.commands, command); err != nil {
		return fmt.Errorf("LIO: %s: %w", command, err)
	}
	return l.await(command)
}

// await reads the next answer, and skips the serial port's echo. A VM that hangs is ended.
func (l *LIO) await(command string) error {
	defer time.AfterFunc(lioHang, l.kill).Stop()
	for l.answers.Scan() {
		if answer, ok := strings.CutPrefix(l.answers.Text(), "lio: "); answer == "ok" {
			return nil
		} else if ok {
			return fmt.Errorf("LIO: %s: %s", command, answer)
		}
	}
	return fmt.Errorf("LIO: %s: the VM has ended, or gave no answer within %v", command, lioHang)
}

// Console returns what the kernel and QEMU have printed.
func (l *LIO) Console() string {
	text, _ := os.ReadFile(l.console)
	return string(text)
}

// Close ends the VM.
func (l *LIO) Close() { l.kill() }
