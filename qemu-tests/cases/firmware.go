package cases

import (
	"fmt"
	"image"
	"slices"
	"strings"
	"time"

	qt "ringo/qemu-tests"
)

// testLinux are the files of the Linux guest that checks its machine.
var testLinux = map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-test.cpio"}}

// firmwareGuests run on a Q35.
func firmwareGuests() []qt.Case {
	return append(bootSectors(),
		q35Kernel(), hyperV(), enlightened(), enlightenedVMX(), firmwareLinux("uefi"), firmwareLinux("bios"),
		firmwareScreen("bios", image.Pt(720, 400), 0x0000AA), firmwareScreen("uefi", image.Pt(1280, 800), 0x000098),
	)
}

func q35Kernel() qt.Case {
	return qt.Case{
		Name: "q35-kernel", About: "Linux on a Q35 without firmware", SMP: qt.ForGuests(qt.QEMU, 2), Timeout: 4 * time.Minute, Exit: qt.Killed,
		Config: "vms:\n- name: linux\n  machine: ringo-3\n  memory: 256M\n  vcpus: 2\n  kernel: vmlinuz\n  initrd: initramfs\n" +
			"  cmdline: console=ttyS0 panic=-1 cryptomgr.notests " + checks + "\n",
		Files: testLinux, Script: guestScript(2), Forbid: acpiTrouble,
	}
}

// hyperV has Linux keep time as Windows would.
func hyperV() qt.Case {
	s := q35Kernel()
	s.Name, s.About = "hyper-v", "Linux without KVM's leaves takes Hyper-V's TSC page as its clock, and its synthetic timers"
	s.Config = strings.Replace(s.Config, checks, "ringo.test=timer,clock,cpus,hyper-v", 1) + "  hyper-v: true\n  cpuid: {hide: [kvm]}\n"
	s.Script = qt.Expect("Hypervisor detected: Microsoft Hyper-V", "RINGO-GUEST-UP cpus=2 .* clocksource=hyperv_clocksource_tsc_page",
		"RINGO-CHECK hyper-v PASS", "RINGO-GUEST-DONE failed=0")
	s.Forbid = append(s.Forbid, "unchecked MSR access")
	return s
}

// enlightened is hyperV with the hypercalls and the APIC assist of ringo-4.
func enlightened() qt.Case {
	s := hyperV()
	s.Name, s.About = "hyper-v-enlightened", "Linux sends IPIs and flushes TLBs by Hyper-V's hypercalls, and ends interrupts by its assist page"
	s.Config = strings.NewReplacer("ringo-3", "ringo-4", "cpus,hyper-v", "cpus,hyper-v,hypercalls").Replace(s.Config)
	s.Script = qt.Expect("Hyper-V: Using hypercall for remote TLB flush", "Hyper-V: Using IPI hypercalls", "Hyper-V: Using enlightened APIC",
		"RINGO-CHECK hypercalls PASS", "RINGO-GUEST-DONE failed=0")
	return s
}

func enlightenedVMX() qt.Case {
	s := enlightened()
	s.Name, s.About = "bochs-"+s.Name, "Linux sends IPIs and flushes TLBs by Hyper-V's hypercalls on VT-x"
	s.Emulator, s.SMP, s.Timeout = qt.Bochs, 2, 20*time.Minute
	s.Config = strings.Replace(s.Config, "timer,clock,", "", 1)
	s.Script = slices.Delete(s.Script, 2, 3) // the processor's virtual APIC is faster than the assist page
	return s
}

// acpiTrouble is how Linux complains of tables and of resources.
var acpiTrouble = []string{`ACPI (BIOS )?(Error|Warning|Exception)`, `\[Firmware (Bug|Warn)\]`, `can't claim`, `no space for`, `nobody cared`}

// firmwareLinux has firmware boot GRUB from a disk, and that Linux.
func firmwareLinux(firmware string) qt.Case {
	return qt.Case{
		Name: "firmware-" + firmware, About: "firmware starts GRUB from a disk, and that Linux",
		SMP: qt.ForGuests(qt.QEMU, 2), Timeout: 6 * time.Minute, Exit: qt.Killed,
		Config: fmt.Sprintf("vms:\n- name: linux\n  firmware: %s\n  memory: 384M\n  vcpus: 2\n  disks: [{image: cd}]\n", firmware),
		Files: map[string]qt.Source{
			"cd": qt.GrubCD("linux /vmlinuz console=ttyS0 panic=-1 cryptomgr.notests "+checks+"\ninitrd /initramfs\nboot", testLinux),
		},
		Script: guestScript(2), Forbid: acpiTrouble,
	}
}
