//go:build linux

package targettest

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

// ErrNoVM says that QEMU, the kernel or the RAM disk of a VM is missing.
var ErrNoVM = errors.New("the target's VM is not there")

// hang is how long the VM may take to boot or to answer before it counts as hung.
const hang = 5 * time.Minute

// VM is a target of the Linux kernel in an emulated machine, with two portals on loopback.
type VM struct {
	Portals []string // HOST:PORT

	console  string // file with the kernel's messages and QEMU's
	commands io.Writer
	answers  *bufio.Scanner
	kill     func()
}

// StartVM boots a kernel of a build folder with the target lio or nvmet, which listens on port and
// the next one. It keeps its console in dir, and has no LUN until Run creates one.
func StartVM(build, dir, kernel, target string, port int) (*VM, error) {
	portals, err := FreeAddresses(2)
	if err != nil {
		return nil, err
	}
	network := fmt.Sprintf("user,id=san,restrict=on,hostfwd=tcp:%s-:%d,hostfwd=tcp:%s-:%d", portals[0], port, portals[1], port+1)
	v, err := Boot(build, dir, kernel, target, "-netdev", network, "-device", "virtio-net-pci,netdev=san,romfile=")
	if err == nil {
		v.Portals = portals
	}
	return v, err
}

// Boot starts the VM of any target. Unlike StartVM, it sets up no portals: nics
// holds the QEMU arguments for the VM's NICs.
func Boot(build, dir, kernel, target string, nics ...string) (*VM, error) {
	image := "cache/initramfs-" + target + ".cpio"
	kernel, initrd := filepath.Join(build, "cache", kernel), filepath.Join(build, image)
	qemu, err := exec.LookPath("qemu-system-x86_64")
	for _, name := range []string{kernel, initrd} {
		if err == nil {
			_, err = os.Stat(name)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w; make build/%s builds it: %w", ErrNoVM, image, err)
	}
	v := &VM{console: filepath.Join(dir, target+".log")}
	err = v.start(exec.Command(qemu, append([]string{
		"-accel", "tcg", "-smp", "1", "-m", "256", "-nodefaults", "-no-reboot", "-display", "none",
		"-chardev", "file,id=console,append=on,path=" + strings.ReplaceAll(v.console, ",", ",,"), "-serial", "chardev:console", "-serial", "stdio",
		"-kernel", kernel, "-initrd", initrd, "-append", "console=ttyS0 loglevel=5 panic=-1 no_timer_check target=" + target,
	}, nics...)...))
	if err != nil {
		return nil, err
	}
	if err := v.await("boot"); err != nil {
		v.Close()
		return nil, fmt.Errorf("%w\n%s", err, v.Console())
	}
	return v, nil
}

func (v *VM) start(cmd *exec.Cmd) error {
	log, err := os.OpenFile(v.console, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd.Stderr = log
	if v.commands, err = cmd.StdinPipe(); err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	v.answers = bufio.NewScanner(out)
	v.kill, err = StartChild(cmd)
	return err
}

// Run sends a command and waits for its answer. qemu-tests/targetinit lists the commands.
func (v *VM) Run(command string) error {
	if _, err := fmt.Fprintln(v.commands, command); err != nil {
		return fmt.Errorf("target: %s: %w", command, err)
	}
	return v.await(command)
}

// await reads the next answer, and skips the serial port's echo. A VM that hangs is ended.
func (v *VM) await(command string) error {
	defer time.AfterFunc(hang, v.kill).Stop()
	for v.answers.Scan() {
		if answer, ok := strings.CutPrefix(v.answers.Text(), "target: "); answer == "ok" {
			return nil
		} else if ok {
			return fmt.Errorf("target: %s: %s", command, answer)
		}
	}
	return fmt.Errorf("target: %s: the VM has ended, or gave no answer within %v", command, hang)
}

// Console returns what the kernel and QEMU have printed.
func (v *VM) Console() string {
	text, _ := os.ReadFile(v.console)
	return string(text)
}

// Close ends the VM.
func (v *VM) Close() { v.kill() }
