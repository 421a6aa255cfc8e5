package main

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"ringo/qemu-tests/modules"
)

// serveAgent does what qemu-ga expects of a command, if the program was called as one.
func serveAgent(name string) bool {
	if name = filepath.Base(name); name == "shutdown" {
		_ = syscall.Reboot(syscall.LINUX_REBOOT_CMD_POWER_OFF)
	}
	return name == "shutdown" || name == "hwclock"
}

// having finds the folder of sysfs in which a file has a content; "" if there is none.
func having(pattern, content string) string {
	names, _ := filepath.Glob(pattern)
	for _, name := range names {
		if data, _ := os.ReadFile(name); strings.TrimSpace(string(data)) == content {
			return filepath.Base(filepath.Dir(name))
		}
	}
	return ""
}

// until tells a phase again and again, until it is over.
func until(phase string, over func() bool) {
	for !over() {
		fmt.Println("RINGO-HOT-PLUG", phase)
		time.Sleep(time.Second)
	}
}

// checkHotplug starts qemu-ga and uses the devices that come. It never ends without an error.
func checkHotplug() error {
	port := func() string { return having("/sys/class/virtio-ports/*/name", "org.qemu.guest_agent.0") }
	disk := func(serial string) string { return having("/sys/block/*/serial", serial) }
	if err := modules.LoadOne(modules.Dir, "virtio_console"); err != nil {
		return err
	}
	until("port", func() bool { return port() != "" })
	agent := exec.Command("/usr/sbin/qemu-ga", "--path", "/dev/"+port(), "--statedir", "/tmp")
	agent.Stdout, agent.Stderr = os.Stdout, os.Stdout
	if err := agent.Start(); err != nil {
		return err
	}
	until("booted "+report(), func() bool { return disk("spare") != "" && disk("data") != "" })
	until("nic", func() bool { return configure("eth0", netip.MustParsePrefix("192.0.2.7/24")) == nil })
	until("cpu", func() bool { return os.WriteFile("/sys/devices/system/cpu/cpu1/online", []byte("1"), 0) == nil })
	image, err := os.ReadFile("/empty.ext2")
	data := "/dev/" + disk("data")
	err = errors.Join(err,
		os.WriteFile(data, image, 0),
		os.Mkdir("/mnt", 0o755),
		syscall.Mount(data, "/mnt", "ext4", 0, ""),
		os.WriteFile("/proc/sys/vm/dirty_writeback_centisecs", []byte("0"), 0), // only a freeze writes the file out
		os.WriteFile("/mnt/before", []byte("written before the freeze"), 0o644),
		syscall.Settimeofday(&syscall.Timeval{Sec: 1e9}))
	if err != nil {
		return err
	}
	until("using "+report(), func() bool { return disk("spare") == "" })
	until("removed", func() bool { return time.Now().Year() > 2020 })
	if err := os.WriteFile("/mnt/after", []byte("thawed"), 0o644); err != nil {
		return err
	}
	until("thawed "+report(), func() bool { return false })
	return nil
}
