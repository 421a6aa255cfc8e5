package cases

import (
	"time"

	qt "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
)

// loaders starts Ringo as machines with UEFI do, and from a USB stick. That there are two
// CPUs shows that the ACPI tables were found.
func loaders() []qt.Case {
	list := []qt.Case{
		{Name: "uefi-volume", About: "UEFI firmware starts the image, and the bundle lies beside it", UEFI: true, Volume: true},
		{Name: "uefi-stick", About: "GRUB loads image and bundle from a USB stick under UEFI", UEFI: true, Stick: true},
		{Name: "stick", About: "the same stick starts a PC with a BIOS", Stick: true},
		{Name: "kexec", About: "a Linux starts the image by kexec_file_load, from 5-level paging as new servers have it", Kexec: qt.KexecFile,
			CPU: qt.EPYC + ",+la57"},
		{Name: "kexec-high", About: "a Linux starts it by kexec_load, with everything above 4 GiB", Kexec: qt.KexecHigh,
			Args: []string{"-machine", "pc,max-ram-below-4g=512M"}},
	}
	for i := range list {
		list[i] = greeting(list[i])
	}
	return list
}

// greeting gives the machine two CPUs and a bundle with a guest that says hello.
func greeting(s qt.Case) qt.Case {
	s.SMP, s.Timeout, s.Exit = 2, 3*time.Minute, qt.Killed
	s.Config = "vms:\n- name: small\n  memory: 16M\n  kernel: hello\n  boot-protocol: pvh\n  debug-exit: true\n"
	s.Files = map[string]qt.Source{"hello": {Bytes: tiny.Hello}}
	s.Script = qt.Expect(", 2 CPUs at", "hello from a tiny guest")
	return s
}
