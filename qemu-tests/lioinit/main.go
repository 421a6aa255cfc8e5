//go:build linux

package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/modules"
)

func main() {
	fmt.Println("lioinit:", run())
	_ = unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF)
}

func run() error {
	if err := unix.Mount("dev", "/dev", "devtmpfs", 0, ""); err != nil {
		return err
	}
	port, err := os.OpenFile("/dev/ttyS1", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		return err
	}
	defer port.Close()
	answer(port, boot())
	var t target
	lines := bufio.NewScanner(port)
	for lines.Scan() {
		answer(port, t.command(strings.Fields(lines.Text())))
	}
	return lines.Err()
}

func answer(to io.Writer, err error) {
	if err != nil {
		fmt.Fprintln(to, "lio: error:", strings.ReplaceAll(err.Error(), "\n", "; "))
		return
	}
	fmt.Fprintln(to, "lio: ok")
}

// boot loads the drivers, mounts what LIO needs and brings the NIC up.
func boot() error {
	errs := []error{os.MkdirAll(metadataDir, 0o755), modules.Load(modules.Dir)}
	for _, name := range modules.LIO() {
		errs = append(errs, modules.LoadOne(modules.Dir, name))
	}
	return errors.Join(append(errs,
		unix.Mount("tmp", "/tmp", "tmpfs", 0, ""), // which can punch holes, for UNMAP
		unix.Mount("sys", "/sys", "sysfs", 0, ""),
		unix.Mount("config", "/sys/kernel/config", "configfs", 0, ""),
		os.Mkdir(fabricDir, 0o755),
		startNIC(),
	)...)
}

// startNIC gives eth0 the address to which QEMU's user network forwards.
func startNIC() error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	r, err := unix.NewIfreq("eth0")
	if err != nil {
		return err
	}
	if err := errors.Join(r.SetInet4Addr([]byte{10, 0, 2, 15}), unix.IoctlIfreq(socket, unix.SIOCSIFADDR, r)); err != nil {
		return fmt.Errorf("address of eth0: %w", err)
	}
	r.SetUint16(unix.IFF_UP)
	return unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, r)
}

// command carries out one line.
func (t *target) command(words []string) error {
	is := func(name string, arguments int) bool { return len(words) == 1+arguments && words[0] == name }
	switch {
	case len(words) > 4 && words[0] == "create":
		return t.create(layout{name: words[1], lun: words[2], bytes: words[3], initiators: words[4:]})
	case is("restart", 0), is("forget", 0):
		return t.restart(words[0] == "restart")
	case is("state", 2), is("down", 1), is("up", 1):
		portal, err := strconv.Atoi(words[1])
		if err != nil || portal < 0 || portal >= portals {
			return fmt.Errorf("portal %q: want 0 to %d", words[1], portals-1)
		}
		if words[0] == "state" {
			return set(aluaDir(portal), "alua_access_state", words[2])
		}
		return t.setPortal(portal, words[0] == "up")
	}
	return fmt.Errorf("unknown command %q", words)
}
