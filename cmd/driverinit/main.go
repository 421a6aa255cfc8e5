package main

import (
	"fmt"
	"log"
	"os"
	"runtime"
	"slices"

	"ringo/internal/guestcheck"
	"ringo/internal/linuxinit"
)

const pciDevices = "/sys/bus/pci/devices"

func main() {
	log.SetFlags(0)
	if os.Getpid() != 1 {
		log.Fatal("driverinit runs only as the init of a driver VM")
	}
	// A thread that a driver keeps in the kernel must not hold up the heartbeat.
	runtime.GOMAXPROCS(runtime.NumCPU() + 1)
	log.Fatal(run())
}

func run() error {
	if err := linuxinit.MountSystem(); err != nil {
		return err
	}
	m, err := readModules("/modules")
	if err != nil {
		return err
	}
	if err := m.Load("vmw_vsock_virtio_transport"); err != nil {
		return err
	}
	if slices.Contains(os.Args[1:], guestcheck.Argument) {
		return serveSelfTest()
	}
	c, err := acceptControl()
	if err != nil {
		return err
	}
	nics, storage, err := m.loadDrivers(pciDevices)
	if err != nil {
		return err
	}
	if storage {
		if err := serveDisks(); err != nil {
			return fmt.Errorf("disks: %w", err)
		}
	}
	if nics {
		return servePorts(withVFs(pciDevices, c.report), &c.mtus)
	}
	c.report(nil)
	select {}
}
