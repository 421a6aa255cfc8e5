//go:build linux

package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/linuxio"
	"ringo/qemu-tests/modules"
)

const (
	portals     = 2
	backingFile = "/tmp/disk"
)

// target is one of the kernel's targets, a NAS, its bonding driver, or its bridge.
type target interface {
	modules() []string // including the NIC's modules
	start() error      // after sysfs is mounted
	command(words []string) error
}

func main() {
	fmt.Println("targetinit:", run())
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
	t := map[string]target{"lio": new(lio), "nvmet": new(nvmet), "nas": new(nas), "bond": bonds{}, "switch": new(vlanSwitch)}[os.Getenv("target")]
	if t == nil {
		return errors.New("the command line needs target=lio, nvmet, nas, bond or switch")
	}
	answer(port, boot(t))
	lines := bufio.NewScanner(port)
	for lines.Scan() {
		answer(port, t.command(strings.Fields(lines.Text())))
	}
	return lines.Err()
}

func answer(to io.Writer, err error) {
	if err != nil {
		fmt.Fprintln(to, "target: error:", strings.ReplaceAll(err.Error(), "\n", "; "))
		return
	}
	fmt.Fprintln(to, "target: ok")
}

// boot loads the drivers and starts the target.
func boot(t target) error {
	var errs []error
	for _, name := range t.modules() {
		errs = append(errs, modules.LoadOne(modules.Dir, name))
	}
	return errors.Join(append(errs, unix.Mount("sys", "/sys", "sysfs", 0, ""), t.start())...)
}

// startStorage mounts what a storage target needs, and gives eth0 the address to which QEMU's user
// network forwards.
func startStorage() error {
	return errors.Join(
		unix.Mount("tmp", "/tmp", "tmpfs", 0, ""), // which can punch holes, for UNMAP
		unix.Mount("config", "/sys/kernel/config", "configfs", 0, ""),
		linuxio.StartNIC("eth0", netip.MustParseAddr("10.0.2.15"), 1500),
	)
}

// is reports whether a command has this name and so many arguments.
func is(words []string, name string, arguments int) bool {
	return len(words) == 1+arguments && words[0] == name
}

func parsePortal(word string) (int, error) {
	portal, err := strconv.Atoi(word)
	if err != nil || portal < 0 || portal >= portals {
		return 0, fmt.Errorf("portal %q: want 0 to %d", word, portals-1)
	}
	return portal, nil
}
