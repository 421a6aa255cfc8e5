package main

import (
	"fmt"
	"os"
	"os/exec"
	"syscall"
)

// devicesArgument starts the process for the power button and the screen.
const devicesArgument = "-devices"

func main() {
	if len(os.Args) == 2 && os.Args[1] == devicesArgument {
		serveDevices()
	}
	// In a session of its own, so that Ctrl-C at the shell does not end what it has
	// started. This process must not end before the shell: with the session that has
	// the terminal, Linux hangs up what init has open of it.
	services := exec.Command("/bin/services")
	services.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := services.Run(); err != nil {
		fmt.Println("the guest goes on without its disk or web server:", err)
	}
	devices := exec.Command("/bin/uinit", devicesArgument)
	devices.Stdout, devices.SysProcAttr = os.Stdout, &syscall.SysProcAttr{Setsid: true}
	report("no power button or screen", devices.Start())
	fmt.Println("there is no shell:", syscall.Exec("/bbin/gosh", []string{"gosh"}, os.Environ()))
}

// serveDevices runs the power button, the counter and the screen. It does not
// return.
func serveDevices() {
	report("no power button", obeyPowerButton())
	go func() { report("no counter", serveCounter()) }()
	report("no screen", serveScreen())
	for {
		_ = syscall.Pause()
	}
}

func report(what string, err error) {
	if err != nil {
		fmt.Printf("%s: %v\n", what, err)
	}
}
