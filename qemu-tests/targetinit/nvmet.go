//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/modules"
)

const (
	nvmetDir = "/sys/kernel/config/nvmet"
	// loopDevice lies over the backing file, on which nvmet itself could not write zeroes.
	loopDevice = "/dev/loop0"
)

// nvmet is the configuration of the NVMe/TCP target.
type nvmet struct {
	tree
	name       string
	file, loop *os.File
}

func portDir(portal int) string { return fmt.Sprintf("%s/ports/%d", nvmetDir, portal+1) }

func (t *nvmet) subsystemDir() string { return nvmetDir + "/subsystems/" + t.name }

func (*nvmet) modules() []string { return modules.NVMet() }

func (t *nvmet) start() (err error) {
	if err := startStorage(); err != nil {
		return err
	}
	if t.file, err = os.Create(backingFile); err != nil {
		return err
	}
	if t.loop, err = os.OpenFile(loopDevice, os.O_RDWR, 0); err != nil {
		return err
	}
	return unix.IoctlSetInt(int(t.loop.Fd()), unix.LOOP_SET_FD, int(t.file.Fd()))
}

func (t *nvmet) command(words []string) error {
	switch {
	case is(words, "create", 2):
		err := errors.Join(t.remove(), t.resize("0"), t.resize(words[2]))
		t.name = words[1]
		return errors.Join(err, t.build())
	case is(words, "forget", 0):
		return errors.Join(t.remove(), t.build())
	case is(words, "resize", 1):
		return errors.Join(t.resize(words[1]), set(t.subsystemDir()+"/namespaces/1", "revalidate_size", "1"))
	case is(words, "state", 2), is(words, "down", 1), is(words, "up", 1):
		portal, err := parsePortal(words[1])
		if err != nil {
			return err
		}
		if words[0] == "state" {
			return set(portDir(portal)+"/ana_groups/1", "ana_state", words[2])
		}
		return t.setPortal(portal, words[0] == "up")
	}
	return fmt.Errorf("unknown command %q", words)
}

func (t *nvmet) resize(bytes string) error {
	n, err := strconv.ParseInt(bytes, 10, 64)
	if err != nil {
		return err
	}
	return errors.Join(t.file.Truncate(n), unix.IoctlSetInt(int(t.loop.Fd()), unix.LOOP_SET_CAPACITY, 0))
}

func (t *nvmet) build() error {
	t.err = nil
	t.mkdir(t.subsystemDir(), "attr_allow_any_host", "1")
	t.mkdir(t.subsystemDir()+"/namespaces/1", "device_path", loopDevice,
		"device_nguid", "11223344-5566-7788-99aa-bbccddeeff00", "resv_enable", "1", "enable", "1")
	for portal := range portals {
		t.mkdir(portDir(portal), "addr_trtype", "tcp", "addr_adrfam", "ipv4", "addr_traddr", "0.0.0.0", "addr_trsvcid", strconv.Itoa(4420+portal))
		t.do(func() error { return t.setPortal(portal, true) })
	}
	return t.err
}

func (t *nvmet) remove() error {
	var errs []error
	for portal := range portals {
		errs = append(errs, t.setPortal(portal, false))
	}
	return errors.Join(append(errs, t.tree.remove())...)
}

// setPortal opens a port, or closes it and ends its controllers.
func (t *nvmet) setPortal(portal int, up bool) error {
	link := portDir(portal) + "/subsystems/link"
	if up {
		return os.Symlink(t.subsystemDir(), link)
	}
	return os.RemoveAll(link)
}
