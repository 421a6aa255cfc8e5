package main

import (
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
	"unsafe"

	"ringo/qemu-tests/modules"
)

// checkWatchdog feeds the watchdog for three timeouts, and then lets it expire.
// The check passes in the boot that follows the reset.
func checkWatchdog() error {
	const getBootStatus, setTimeout, cardReset = 0x8004_5702, 0xC004_5706, 0x20 // Linux, "The Linux Watchdog driver API"
	for _, name := range []string{"watchdog", "wdat_wdt"} {
		if err := modules.LoadOne(modules.Dir, name); err != nil {
			return err
		}
	}
	f, err := await("/dev/watchdog", os.O_WRONLY)
	if err != nil {
		return err
	}
	defer f.Close()
	ask := func(request uintptr, value int32) (int32, error) {
		if _, _, errno := syscall.Syscall(syscall.SYS_IOCTL, f.Fd(), request, uintptr(unsafe.Pointer(&value))); errno != 0 {
			return 0, errno
		}
		return value, nil
	}
	status, err := ask(getBootStatus, 0)
	if err != nil {
		return err
	}
	if status&cardReset != 0 {
		_, err := f.WriteString("V") // the magic character: closing now stops the watchdog
		return err
	}
	if _, err := ask(setTimeout, 4); err != nil {
		return err
	}
	for range 24 {
		time.Sleep(500 * time.Millisecond)
		if _, err := f.WriteString("."); err != nil {
			return err
		}
	}
	fmt.Println("RINGO-WATCHDOG served")
	time.Sleep(time.Minute)
	return errors.New("it has not expired")
}
