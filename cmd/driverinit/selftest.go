package main

import (
	"runtime"

	"golang.org/x/sys/unix"

	"ringo/internal/guestcheck"
	"ringo/internal/linuxinit"
)

// serveSelfTest acts as the Linux guest of the node's self-test, and then
// powers off.
func serveSelfTest() error {
	conn, err := accept(guestcheck.Port)
	if err != nil {
		return err
	}
	clock := linuxinit.Attribute("/sys/devices/system/clocksource/clocksource0", "current_clocksource")
	if err := guestcheck.Serve(conn, guestcheck.Hello{CPUs: runtime.NumCPU(), Clocksource: clock}); err != nil {
		return err
	}
	return unix.Reboot(unix.LINUX_REBOOT_CMD_POWER_OFF)
}
