package qemutests

import (
	"fmt"
	"image"
	"time"
)

// testLinux are the files of the Linux guest that checks its machine.
var testLinux = map[string]Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-test.cpio"}}

// firmwareGuests run on machine ringo-3.
func firmwareGuests() []Case {
	return []Case{
		q35Kernel(), firmwareLinux("uefi", QEMU), firmwareLinux("bios", QEMU),
		firmwareScreen("bios", image.Pt(720, 400), 0x0000AA), firmwareScreen("uefi", image.Pt(1280, 800), 0x000098),
	}
}

func q35Kernel() Case {
	return Case{
		Name: "q35-kernel", About: "Linux on a Q35 without firmware", SMP: forGuests(QEMU, 2), Timeout: 4 * time.Minute, Exit: Killed,
		Config: "vms:\n- name: linux\n  machine: ringo-3\n  memory: 256M\n  vcpus: 2\n  kernel: vmlinuz\n  initrd: initramfs\n" +
			"  cmdline: console=ttyS0 panic=-1 cryptomgr.notests " + checks + "\n",
		Files: testLinux, Script: guestScript(2), Forbid: acpiTrouble,
	}
}

// acpiTrouble is how Linux complains of tables and of resources.
var acpiTrouble = []string{`ACPI (BIOS )?(Error|Warning|Exception)`, `\[Firmware (Bug|Warn)\]`, `can't claim`, `no space for`, `nobody cared`}

// firmwareLinux has firmware boot GRUB from a disk, and that Linux.
func firmwareLinux(firmware, emulator string) Case {
	return Case{
		Name: "firmware-" + firmware, About: "firmware starts GRUB from a disk, and that Linux", Emulator: emulator,
		SMP: forGuests(emulator, 2), Timeout: 6 * time.Minute, Exit: Killed,
		Config: fmt.Sprintf("vms:\n- name: linux\n  firmware: %s\n  debug-exit: true\n  memory: 384M\n  vcpus: 2\n  disks: [{image: cd}]\n", firmware),
		Files: map[string]Source{
			"cd": grubCD("linux /vmlinuz console=ttyS0 panic=-1 cryptomgr.notests "+checks+"\ninitrd /initramfs\nboot", testLinux),
		},
		Script: guestScript(2), Forbid: acpiTrouble,
	}
}
