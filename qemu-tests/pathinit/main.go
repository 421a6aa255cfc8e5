//go:build linux

package main

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"ringo/qemu-tests/linuxio"
	"ringo/qemu-tests/modules"
	"ringo/qemu-tests/pathspeed"
)

// jobs are the values of the option job.
var jobs = map[string]func(pathspeed.Options) error{
	"iscsi":       measureISCSI,
	"nvme-tcp":    measureNVMe,
	"nfs":         measureNFS,
	"tcp":         func(o pathspeed.Options) error { return pathspeed.MeasureTCP(net.Dial, busyTicks, o) },
	"tls-send":    sendTLS,
	"tls-receive": receiveTLS,
}

func main() {
	pathspeed.PrintEnd(run())
	time.Sleep(time.Hour) // its peer may still need it
}

func run() error {
	if err := errors.Join(unix.Mount("proc", "/proc", "proc", 0, ""), unix.Mount("sys", "/sys", "sysfs", 0, ""),
		unix.Mount("dev", "/dev", "devtmpfs", 0, "")); err != nil {
		return err
	}
	cmdline, err := os.ReadFile("/proc/cmdline")
	if err != nil {
		return err
	}
	o := pathspeed.ParseOptions(strings.Fields(string(cmdline)))
	if o["job"] == "card" { // without a network
		if err := modules.LoadFromPack("sd_mod", o["driver"]); err != nil {
			return err
		}
		return measureDisk("sda", o)
	}
	if o["job"] == "connections" {
		return measureConnections()
	}
	if o["job"] == "mirror" {
		return measureMirror(o)
	}
	if o["job"] == "flushes" {
		return countFlushes(o)
	}
	if o["job"] == "thin" {
		return measureThin(o)
	}
	if err := loadModules(o); err != nil {
		return err
	}
	job, ok := jobs[o["job"]]
	if !ok {
		return fmt.Errorf("there is no job %q", o["job"])
	}
	address, err := netip.ParseAddr(o["address"])
	mtu, mtuErr := strconv.Atoi(o["mtu"])
	if err := errors.Join(err, mtuErr); err != nil {
		return err
	}
	if err := linuxio.StartNIC("eth0", address, mtu); err != nil {
		return err
	}
	return job(o)
}

// loadModules loads a NIC's driver or the NFS client from the driver pack, or else virtio and the initiators.
func loadModules(o pathspeed.Options) error {
	if o["job"] == "nfs" {
		return modules.LoadFromPack(modules.NFSClient()...)
	}
	if driver := o["driver"]; driver != "" {
		return modules.LoadFromPack(driver)
	}
	if err := modules.Load(modules.Dir); err != nil {
		return err
	}
	for _, name := range modules.Initiators() {
		if err := modules.LoadOne(modules.Dir, name); err != nil {
			return err
		}
	}
	return nil
}

var started = time.Now()

// busyTicks implements pathspeed.Meter: in the benchmark a nanosecond is a tick.
func busyTicks() uint64 {
	idle, err := linuxio.IdleTime()
	if err != nil {
		panic(err) // /proc is mounted
	}
	return uint64(time.Since(started)) - idle
}
