package qemutests

import "time"

// otherSystems are guests that are no 64-bit Linux.
func otherSystems() []Case {
	return []Case{{
		Name:    "linux-pae",
		About:   "Debian's 32-bit kernel with PAE paging in a VM with 2 vCPUs",
		SMP:     forGuests(QEMU, 2),
		Memory:  "2G",
		Timeout: 4 * time.Minute,
		Config: "vms:\n- name: pae\n  memory: 256M\n  vcpus: 2\n  kernel: vmlinuz\n  initrd: initramfs\n  cmdline: console=ttyS0 quiet panic=-1 " +
			checks + "\n",
		Files: map[string]Source{
			"vmlinuz":   {Build: "cache/vmlinuz-pae"},
			"initramfs": {Build: "cache/initramfs-test32.cpio"},
		},
		Script: guestScript(2),
		Exit:   Killed,
	}, {
		Name:    "xen",
		About:   "Xen by Multiboot, with Debian's kernel and its initial RAM disk as modules",
		SMP:     forGuests(QEMU, 1),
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
		Files: map[string]Source{
			"boot/xen":  {Build: "cache/xen"},
			"vmlinuz":   {Build: "cache/vmlinuz-generic"},
			"initramfs": {Build: "cache/initramfs-test.cpio"},
		},
		Script: Expect(`Command line: com1=115200,8n1 console=com1 noreboot`, "RINGO-CHECK timer PASS", "RINGO-GUEST-DONE failed=0"),
		Exit:   Killed,
	}, reboots(), pauses()}
}

// pauses has Linux compare its date with the host's before and after a pause.
func pauses() Case {
	return Case{
		Name:    "linux-pause",
		About:   "Linux has the host's clock by ptp_kvm, and its date is right after a pause",
		SMP:     forGuests(QEMU, 2),
		Timeout: 4 * time.Minute,
		Config: "vms:\n- name: linux\n  memory: 128M\n  vcpus: 2\n  kernel: vmlinuz\n  initrd: initramfs\n" +
			"  cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.test=host-clock,pause\n",
		Files: map[string]Source{
			"vmlinuz":   {Build: "cache/vmlinuz-cloud"},
			"initramfs": {Build: "cache/initramfs-test.cpio"},
		},
		Script: []Step{
			{Expect: "RINGO-CHECK host-clock PASS"},
			{Expect: `RINGO-PAUSE\?`, Send: "\x1dvm pause linux\n"},
			{Expect: "linux: paused", Wait: 3 * time.Second, Send: "vm resume linux\nattach linux\n"},
			{Expect: "attached to linux", Send: "go on\n"},
			{Expect: `RINGO-PAUSED ([3-9]|\d\d|\d+m)`},
			{Expect: "RINGO-CHECK pause PASS"},
		},
		Exit: Killed,
	}
}

// reboots has Linux restart its machine in every way that it knows. Each boot that
// follows shows that the one before has worked.
func reboots() Case {
	var script []Step
	for _, way := range []string{"bios", "triple", "efi", "kbd", "pci", "acpi"} {
		script = append(script, Step{Expect: `RINGO-REBOOT\?`, Send: way + "\n"})
	}
	return Case{
		Name:    "linux-reboot",
		About:   "Linux restarts its VM in every way that it knows",
		SMP:     forGuests(QEMU, 1),
		Timeout: 6 * time.Minute,
		Config: "vms:\n- name: linux\n  memory: 128M\n  kernel: vmlinuz\n  initrd: initramfs\n" +
			"  cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests ringo.end=ask\n",
		Files: map[string]Source{
			"vmlinuz":   {Build: "cache/vmlinuz-cloud"},
			"initramfs": {Build: "cache/initramfs-test.cpio"},
		},
		Script: append(script, Step{Expect: `RINGO-REBOOT\?`}),
		Exit:   Killed,
	}
}
