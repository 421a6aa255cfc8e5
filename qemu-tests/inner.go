package qemutests

import (
	"os"
	"slices"

	"ringo/qemu-tests/peer"
)

// This file makes the RAM disks of hypervisors that run inside a VM.

// MicroVM is QEMU's smallest machine. Without an RTC, Linux would poll for one for seconds.
const MicroVM = "microvm,rtc=on"

// InnerBundle returns the bundle for a Ringo that runs inside a VM.
func InnerBundle(config string, files map[string]Source) Source {
	return Source{Archive: func(l Lab) ([]byte, error) { return l.makeBundle(Case{Config: config, Files: files}) }}
}

// InnerKVM returns the RAM disk of a Linux that loads the KVM module for its
// CPU with options, and runs QEMU with args on its console. files are placed in
// its root directory.
func InnerKVM(options string, files map[string]Source, args ...string) Source {
	const bios = "/usr/share/qemu/bios-microvm.bin"
	command := slices.Concat([]string{
		"/usr/bin/" + QEMU, "-L", "/usr/share/qemu", "-accel", "kvm", "-cpu", "host",
		"-nodefaults", "-nic", "none", "-display", "none", "-serial", "stdio", "-no-reboot",
	}, args)
	return Source{Archive: func(l Lab) (_ []byte, err error) {
		all := map[string][]byte{}
		if all[bios[1:]], err = os.ReadFile(bios); err != nil {
			return nil, err
		}
		for name, source := range files {
			if all[name], err = l.Read(source); err != nil {
				return nil, err
			}
		}
		return kvmInitrd(peer.Job{Name: "inner", Command: command}, all, options)
	}}
}
