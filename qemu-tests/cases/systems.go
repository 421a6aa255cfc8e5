package cases

import (
	"time"

	qt "ringo/qemu-tests"
)

// otherSystems are guests that are no 64-bit Linux.
func otherSystems() []qt.Case {
	return []qt.Case{{
		Name:    "linux-pae",
		About:   "Debian's 32-bit kernel with PAE paging in a VM with 2 vCPUs",
		SMP:     qt.ForGuests(qt.QEMU, 2),
		Memory:  "2G",
		Timeout: 4 * time.Minute,
		Config: "vms:\n- name: pae\n  memory: 256M\n  vcpus: 2\n  kernel: vmlinuz\n  initrd: initramfs\n  cmdline: console=ttyS0 quiet panic=-1 " +
			checks + "\n",
		Files: map[string]qt.Source{
			"vmlinuz":   {Build: "cache/vmlinuz-pae"},
			"initramfs": {Build: "cache/initramfs-test32.cpio"},
		},
		Script: guestScript(2),
		Exit:   qt.Killed,
	}, {
		Name:    "xen",
		About:   "Xen by Multiboot, with Debian's kernel and its initial RAM disk as modules",
		SMP:     qt.ForGuests(qt.QEMU, 1),
		Memory:  "2G",
		Timeout: 6 * time.Minute,
		Config: `vms:
- name: xen
  memory: 768M
  kernel: boot/xen
  cmdline: com1=115200,8n1 console=com1 noreboot
  modules:
  - file: vmlinuz
    cmdline: console=hvc0 quiet panic=-1 ringo.test=timer,clock
  - file: initramfs
  cpuid: {hide: [smap]} # QEMU 7.2 checks IRET's stack as the supervisor's, also in a program, which Xen's Linux is
`,
		Files: map[string]qt.Source{
			"boot/xen":  {Build: "cache/xen"},
			"vmlinuz":   {Build: "cache/vmlinuz-generic"},
			"initramfs": {Build: "cache/initramfs-test.cpio"},
		},
		Script: qt.Expect(`Command line: com1=115200,8n1 console=com1 noreboot`, "RINGO-CHECK timer PASS", "RINGO-GUEST-DONE failed=0"),
		Exit:   qt.Killed,
	}, reboots(), pauses(), watchdog()}
}

// watchdog returns a case in which Linux's own driver feeds the watchdog, and
// then stops.
func watchdog() qt.Case {
	return qt.Case{
		Name:    "linux-watchdog",
		About:   "Linux drives the watchdog by its ACPI table, is reset by it, and learns why",
		SMP:     qt.ForGuests(qt.QEMU, 1),
		Timeout: 4 * time.Minute,
		Config: "vms:\n- name: linux\n  memory: 128M\n  watchdog: reset\n  kernel: vmlinuz\n  initrd: initramfs\n" +
			"  cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=watchdog\n",
		Files:  testLinux,
		Script: qt.Expect("RINGO-WATCHDOG served", "RINGO-CHECK watchdog PASS"),
		Exit:   qt.Killed,
	}
}

// pauses has Linux compare its date with the host's before and after a pause.
func pauses() qt.Case {
	return qt.Case{
		Name:    "linux-pause",
		About:   "Linux has the host's clock by ptp_kvm, and its date is right after a pause",
		SMP:     qt.ForGuests(qt.QEMU, 2),
		Timeout: 4 * time.Minute,
		Config: "vms:\n- name: linux\n  memory: 128M\n  vcpus: 2\n  kernel: vmlinuz\n  initrd: initramfs\n" +
			"  cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=host-clock,pause\n",
		Files: map[string]qt.Source{
			"vmlinuz":   {Build: "cache/vmlinuz-cloud"},
			"initramfs": {Build: "cache/initramfs-test.cpio"},
		},
		Script: []qt.Step{
			{Expect: "RINGO-CHECK host-clock PASS"},
			{Expect: `RINGO-PAUSE\?`, Send: "\x1dvm pause linux\n"},
			{Expect: "linux: paused", Wait: 3 * time.Second, Send: "vm resume linux\nattach linux\n"},
			{Expect: "attached to linux", Send: "go on\n"},
			{Expect: `RINGO-PAUSED ([3-9]|\d\d|\d+m)`},
			{Expect: "RINGO-CHECK pause PASS"},
		},
		Exit: qt.Killed,
	}
}

// reboots has Linux restart its machine in every way that it knows. Each boot that
// follows shows that the one before has worked.
func reboots() qt.Case {
	var script []qt.Step
	for _, way := range []string{"bios", "triple", "efi", "kbd", "pci", "acpi"} {
		script = append(script, qt.Step{Expect: `RINGO-REBOOT\?`, Send: way + "\n"})
	}
	return qt.Case{
		Name:    "linux-reboot",
		About:   "Linux restarts its VM in every way that it knows",
		SMP:     qt.ForGuests(qt.QEMU, 1),
		Timeout: 6 * time.Minute,
		Config: "vms:\n- name: linux\n  memory: 128M\n  kernel: vmlinuz\n  initrd: initramfs\n" +
			"  cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.end=ask\n",
		Files: map[string]qt.Source{
			"vmlinuz":   {Build: "cache/vmlinuz-cloud"},
			"initramfs": {Build: "cache/initramfs-test.cpio"},
		},
		Script: append(script, qt.Step{Expect: `RINGO-REBOOT\?`}),
		Exit:   qt.Killed,
	}
}
