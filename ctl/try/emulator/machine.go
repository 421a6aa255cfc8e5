package emulator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"ringo/api/bundle"
)

// Program is the QEMU binary that emulates Ringo's machines.
const Program = "qemu-system-x86_64"

const (
	// processor is QEMU's model EPYC without the features that QEMU cannot
	// emulate, and would warn about.
	processor = "EPYC,-rdseed,-sha-ni,-fxsr-opt,-misalignsse,-3dnowprefetch,-osvw,-topoext,-nrip-save,-xsavec"
	// processors are one for Ringo and two for VMs.
	processors = "3"
	// least is the RAM of the smallest machine, and own what VMs cannot have of any,
	// beside a small part.
	least = 2 << 30
	own   = 512 << 20
	// endTime is how long QEMU may take to end.
	endTime = 5 * time.Second
)

// Machine is what a node boots in.
type Machine struct {
	Program  string // QEMU
	Accel    Accel
	Hardware Hardware
	Image    string
	Bundle   string
	Options  string // the kernel command line
	Memory   uint64
	Disks    Disks
	Network  *Network
	Ports    Ports
	// Log is a file that gets what the serial port prints; empty: that is the terminal.
	Log string
	// More are further arguments of QEMU.
	More []string
}

// MemoryFor is how much RAM a machine needs for the VMs of a bundle.
func MemoryFor(b *bundle.Bundle) uint64 {
	need := b.MemoryNeeded()
	return max(least, need+need/32+own)
}

// Arguments returns QEMU's command line. The first serial port and QEMU's
// monitor share the terminal.
func (m *Machine) Arguments() []string {
	args := append(m.Accel.arguments(), "-m", fmt.Sprintf("%dM", m.Memory>>20), "-display", "none",
		"-kernel", m.Image, "-initrd", m.Bundle, "-append", m.Hardware.options(m.Options))
	args = append(args, m.Hardware.board()...)
	if m.Log == "" {
		args = append(args, "-serial", "mon:stdio")
	} else {
		args = append(args, "-serial", "file:"+value(m.Log), "-monitor", "none")
	}
	for i, d := range []struct{ id, file, more string }{
		{"disk", m.Disks.First, ""}, {"state", m.Disks.State, ""}, {"pool", m.Disks.Pool, ",discard=unmap"},
	} {
		args = append(args, "-drive", "file="+value(d.file)+",if=none,format=raw,id="+d.id+d.more, "-device", m.Hardware.disk(i, d.id))
	}
	args = append(args, "-netdev", m.Network.option(m.Ports), "-device", m.Hardware.nic())
	return append(args, m.More...)
}

// arguments choose the accelerator and the processors.
func (a Accel) arguments() []string {
	if a == KVM {
		return []string{"-accel", "kvm", "-cpu", "host", "-smp", processors}
	}
	return []string{"-accel", "tcg", "-cpu", processor, "-smp", processors}
}

// value writes a text as a part of one of QEMU's options.
func value(s string) string { return strings.ReplaceAll(s, ",", ",,") }

// Run gives the terminal to the machine until it ends, or until somebody ends this
// process, which ends the machine too.
func (m *Machine) Run(ctx context.Context, in io.Reader, out, errOut io.Writer) error {
	ctx, stop := signal.NotifyContext(ctx, syscall.SIGTERM)
	defer stop()
	c := exec.CommandContext(ctx, m.Program, m.Arguments()...)
	c.Stdin, c.Stdout, c.Stderr = in, out, errOut
	c.WaitDelay = endTime
	c.Cancel = func() error {
		if err := c.Process.Signal(syscall.SIGTERM); !errors.Is(err, errors.ErrUnsupported) {
			return err
		}
		return c.Process.Kill()
	}
	err := c.Run()
	if ctx.Err() != nil {
		return nil // somebody asked for the end
	}
	if err != nil {
		return fmt.Errorf("%s: %w", m.Program, err)
	}
	return nil
}

// Find looks for QEMU. An empty name is the usual one.
func Find(name string) (string, error) {
	if name == "" {
		name = Program
	}
	path, err := exec.LookPath(name)
	if err != nil {
		return "", fmt.Errorf("there is no %s on this PC: %w\nInstall QEMU (Debian and Ubuntu: apt install qemu-system-x86; Fedora: dnf install qemu-system-x86-core; macOS: brew install qemu; Windows: https://www.qemu.org/download/), or say by --qemu where it is", name, err)
	}
	return path, nil
}

// isThere reports whether a file exists.
func isThere(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}
