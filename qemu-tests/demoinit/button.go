package main

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"syscall"

	"ringo/qemu-tests/modules"
)

// obeyPowerButton arranges that the guest powers off when its button is
// pressed. It returns at once.
func obeyPowerButton() error {
	for _, name := range modules.PowerButton() {
		// ENOEXEC: the module was built for another kernel. ENODEV: the machine
		// has no ACPI.
		if err := modules.LoadOne(modules.Dir, name); errors.Is(err, os.ErrNotExist) || errors.Is(err, syscall.ENOEXEC) || errors.Is(err, syscall.ENODEV) {
			return nil
		} else if err != nil {
			return err
		}
	}
	names, _ := filepath.Glob("/dev/input/event*")
	for _, name := range names {
		device, err := os.Open(name)
		if err != nil {
			return err
		}
		go awaitPowerKey(device)
	}
	return nil
}

func awaitPowerKey(device *os.File) {
	const keyEvent, powerKey = 1, 116
	var e struct {
		Time       [2]int64
		Type, Code uint16
		Value      int32
	}
	for binary.Read(device, binary.LittleEndian, &e) == nil {
		if e.Type == keyEvent && e.Code == powerKey && e.Value == 1 {
			syscall.Sync()
			_ = syscall.Mount("", "/data", "", syscall.MS_REMOUNT|syscall.MS_RDONLY, "") // otherwise the next boot replays the journal
			report("no power-off", syscall.Reboot(syscall.LINUX_REBOOT_CMD_POWER_OFF))
		}
	}
}
