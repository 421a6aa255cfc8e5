package cases

import (
	"cmp"
	"os"
	"time"

	qt "ringo/qemu-tests"
)

// imageGuests are the groups of the test image that run guests, and those that
// end the machine on purpose.
func imageGuests() []qt.Case {
	run := func(name, about, groups string, cpus int, icount bool) qt.Case {
		return qt.Case{
			Name: name, About: about, SMP: qt.ForGuests(qt.QEMU, cpus), Icount: icount, Timeout: 4 * time.Minute,
			Image: "ringo-test", Append: "ringo seed={seed} test=" + groups,
			Script: qt.Expect("verdict: PASS"), Forbid: []string{"^FAIL "}, Soak: true,
		}
	}
	assists := run("nested-svm-assists", "an inner hypervisor with virtual GIF and virtual VMLOAD", "conformance cases=^nested/svm", 2, false)
	assists.CPU = qt.EPYC + ",+vgif,+v-vmsave-vmload"
	list := []qt.Case{
		assists,
		run("conformance-1", "the conformance suite on svm, 1 CPU", "conformance", 1, false),
		run("conformance-2", "the conformance suite on svm, 2 CPUs", "conformance", 2, false),
		run("latency", "wake-up and stop-the-world beside guests that spin, and requests to guests that rest, by the emulator's clock", "latency,pauses,ports,sleeper,capped,button", 1, true),
		run("background", "background work takes an eighth of a guest's CPU, and delays no other goroutine, by the emulator's clock", "background", 1, true),
		run("shares", "shares and weights of guests, also beside one that keeps the host busy, by the emulator's clock", "shares,weights,greedy", 1, true),
		run("cap-changes", "a busy guest gets its share at once after a change of its cap, and under auto-converge, by the emulator's clock", "first-cap,auto-converge", 1, true),
		run("cap-total", "all that the machine does for a guest stays within its cap, by the emulator's clock", "whole-cap", 1, true),
		run("idle", "200 VMs with 400 idle vCPUs and 1,200 idle virtio devices", "idle", 3, true),
		run("hostile", "guests that misbehave at random", "hostile", 2, false),
		run("devices", "a device that panics ends its VM alone; CPUs interrupt each other beside guests that exit; guests that load x87 state do not disturb others", "broken,pokes,fpu", 2, false),
		run("bystander", "a guest that wakes up all the time leaves one that computes alone", "bystander", 2, false),
		run("wander", "vCPUs change CPUs all the time", "wander", 2, false),
		run("collector", "beside guests on all CPUs, the garbage collector has one worker", "collector", 3, false),
	}
	check := run("machine-check", "bad memory fails who has used it, and the machine runs on", "machine-check,gc", 1, false)
	check.CPU = "Skylake-Client-v4" // AMD's have no recovery in QEMU
	large := run("large", "8 CPUs, a frame table above 4 GiB, and no HPET", "memory,gc,timer,clock", 8, false)
	large.Memory, large.Args = "20G", []string{"-machine", "q35,hpet=off"}
	list = append(list, check, large)
	list = append(list, devices()...)
	return append(append(list, ryzen(), boots()), failures()...)
}

// boots has three VMs with two vCPUs each boot again and again on two disturbed
// processors. RINGO_BOOTS says how often.
func boots() qt.Case {
	return qt.Case{
		Name: "boots", About: "Linux with 2 vCPUs boots each time, on a machine that is busy", SMP: qt.ForGuests(qt.QEMU, 2), Memory: "4G",
		Timeout: time.Hour, Disturbed: true, Image: "ringo-test",
		Append: "ringo seed={seed} test=boots rounds=" + cmp.Or(os.Getenv("RINGO_BOOTS"), "6"),
		Config: "vms:\n- name: linux\n  memory: 96M\n  kernel: vmlinuz\n  initrd: initramfs\n  cmdline: console=ttyS0 panic=-1 cryptomgr.notests\n",
		Files: map[string]qt.Source{
			"vmlinuz":   {Build: "cache/vmlinuz-cloud"},
			"initramfs": {Build: "cache/initramfs-bench.cpio"},
		},
		Script: qt.Expect("verdict: PASS"), Forbid: []string{"^FAIL "}, Soak: true,
	}
}

// devices are the machine's own ones, with their drivers.
func devices() []qt.Case {
	run := func(name, about, groups string, cpus int, args ...string) qt.Case {
		return qt.Case{
			Name: name, About: about, SMP: cpus, Args: args, Image: "ringo-test", Append: "ringo seed={seed} test=" + groups,
			Script: qt.Expect("verdict: PASS"), Forbid: []string{"^FAIL "}, Soak: true,
		}
	}
	// An empty disk, which a file without a name takes the writes of.
	drive := func(id string) string {
		return "if=none,driver=null-co,size=256M,read-zeroes=on,snapshot=on,id=" + id
	}
	// A disk of zeroes whose sector 8000 cannot be read.
	spoilt := func(name string) string {
		return "driver=blkdebug,image.driver=null-co,image.size=268435456,image.read-zeroes=on,inject-error.0.event=none,inject-error.0.errno=5," +
			"inject-error.0.sector=8000,inject-error.0.once=off,inject-error.0.immediately=off,node-name=" + name
	}
	flood := run("pci-flood", "a flood of interrupts is limited, by the emulator's clock", "pci flood", 1, "-device", "edu")
	flood.Icount = true
	broken := run("iommu-broken", "a broken table of the firmware is a line in the log", "pci", 1, "-device", "edu", "-acpitable", "sig=DMAR,data=/dev/null")
	broken.Script = qt.Expect("^log: the IOMMU is not used: ACPI table DMAR has 36 bytes, at least 48 are needed", "verdict: PASS")
	sticks := behind(vtd, run("disks-usb", "sticks at SuperSpeed, at high speed and behind a hub, beside a CD drive and an empty card reader", "disks", 2,
		"-device", "qemu-xhci,id=x,p2=8,p3=1", "-drive", drive("a"), "-device", "usb-storage,drive=a,bus=x.0,port=1,serial=A",
		"-device", "usb-bot,id=bot,bus=x.0,port=2", "-device", "scsi-cd,bus=bot.0,lun=0",
		"-drive", drive("b"), "-device", "scsi-hd,drive=b,bus=bot.0,lun=1,logical_block_size=4096,physical_block_size=4096",
		"-device", "usb-hub,bus=x.0,port=3", "-drive", drive("c"), "-device", "usb-storage,drive=c,bus=x.0,port=3.2,serial=C",
		"-drive", "if=none,id=empty", "-device", "usb-storage,drive=empty,bus=x.0,port=4,removable=on"))
	sticks.Script = qt.Expect("^sda: ", "^sdb: ", "^sdc: ", "verdict: PASS")
	return []qt.Case{
		// Not unplugged, and no SATA disk with a bad sector: docs/internals/emulators.md says what
		// QEMU gets wrong there.
		run("disks-nvme", "NVMe under load, reset in the middle", "disks", 2,
			"-drive", drive("a"), "-device", "nvme,drive=a,serial=1", "-drive", drive("b"), "-device", "nvme,drive=b,serial=2,logical_block_size=4096,physical_block_size=4096,max_ioqpairs=1"),
		run("disks-virtio", "the same with virtio, in the end unplugged: messages, a line, and a device with few features", "disks unplug", 2,
			"-drive", drive("a"), "-device", "virtio-blk-pci,drive=a,serial=1", "-drive", drive("b"), "-device", "virtio-blk-pci,drive=b,serial=2,vectors=0",
			"-drive", drive("c"), "-device", "virtio-blk-pci,drive=c,indirect_desc=off,event_idx=off,disable-legacy=on,logical_block_size=4096,physical_block_size=4096"),
		run("disks-scsi", "the same with virtio SCSI, two disks on an adapter", "disks", 2, "-device", "virtio-scsi-pci,id=s",
			"-drive", drive("a")+",discard=unmap", "-device", "scsi-hd,drive=a,bus=s.0,serial=1",
			"-drive", drive("b"), "-device", "scsi-hd,drive=b,bus=s.0,scsi-id=7,lun=3,logical_block_size=4096,physical_block_size=4096"),
		run("disks-pvscsi", "the same with PVSCSI", "disks", 2, "-device", "pvscsi,id=s",
			"-drive", drive("a")+",discard=unmap", "-device", "scsi-hd,drive=a,bus=s.0,serial=1", "-device", "scsi-cd,bus=s.0,scsi-id=1",
			"-drive", drive("b"), "-device", "scsi-hd,drive=b,bus=s.0,scsi-id=20,logical_block_size=4096,physical_block_size=4096"),
		sticks,
		run("disks-usb-unplug", "a stick's controller is pulled out under load", "disks unplug", 2, "-device", "qemu-xhci", "-drive", drive("a"), "-device", "usb-storage,drive=a"),
		run("disks-ahci", "the same with SATA", "disks", 2, "-machine", "q35", "-drive", drive("a"), "-device", "ide-hd,drive=a,bus=ide.0,serial=1",
			"-device", "ahci,id=x", "-drive", drive("b"), "-device", "ide-hd,drive=b,bus=x.3"),
		run("disk-errors", "a bad sector fails the requests that touch it, and no other", "disk-errors", 2,
			"-blockdev", spoilt("a"), "-device", "nvme,drive=a,serial=1", "-blockdev", spoilt("b"), "-device", "virtio-blk-pci,drive=b,request-merging=off",
			"-device", "virtio-scsi-pci,id=s", "-blockdev", spoilt("c"), "-device", "scsi-hd,drive=c,bus=s.0",
			"-device", "pvscsi,id=p", "-blockdev", spoilt("d"), "-device", "scsi-hd,drive=d,bus=p.0",
			"-device", "qemu-xhci", "-blockdev", spoilt("e"), "-device", "usb-storage,drive=e"),
		run("pci", "PCI by ports: registers, interrupts, DMA", "pci", 2, "-device", "edu", "-device", "pci-bridge,id=b,chassis_nr=1", "-device", "edu,bus=b,addr=3"),
		flood,
		run("pci-q35", "the same where the configuration space is memory", "pci", 2, "-machine", "q35", "-device", "edu"),
		run("pci-remap", "no access is lost while another CPU sizes a BAR", "pci-remap", 2, "-device", "edu", "-device", "edu"),
		run("pci-remap-q35", "the same where the configuration space is memory", "pci-remap", 2, "-machine", "q35", "-device", "edu", "-device", "edu"),
		run("nics", "two NICs on a wire, each the uplink of a switch; one stops sending, and is pulled out in the end", "nics stop unplug", 2, wire("e1000")...),
		run("nics-82545", "the same with VMware's E1000", "nics", 2, wire("e1000-82545em")...),
		run("nics-q35", "the same with 82574L and MSI-X", "nics", 2, append(wire("e1000e"), "-machine", "q35")...),
		behind(vtd, run("iommu", "a stray DMA is stopped and told of, also of a device behind a bridge", "pci", 2,
			"-device", "edu", "-device", "pci-bridge,id=b,chassis_nr=1", "-device", "edu,bus=b,addr=3"), "^stopped: a stray DMA of 0000:01"),
		behind(vtd, run("assign", "a device of a VM reaches its RAM and nothing else, and 100 starts leak nothing", "assign", 1, "-device", "edu"), "^ok assign"),
		behind(amdVi, run("assign-amd", "the same behind AMD-Vi", "assign", 1, "-device", "edu"), "^ok assign"),
		broken,
		behind(vtd, run("iommu-disks", "disks under load, with checksums", "disks", 2,
			"-drive", drive("a"), "-device", "nvme,drive=a,serial=1", "-drive", drive("b"), "-device", "virtio-blk-pci,drive=b,serial=2,"+translated,
			"-drive", drive("c"), "-device", "ide-hd,drive=c,bus=ide.0,serial=3", "-device", "virtio-scsi-pci,id=s,"+translated, "-drive", drive("d"), "-device", "scsi-hd,drive=d,bus=s.0",
			"-drive", drive("e"), "-device", "virtio-blk-pci,drive=e,serial=5")), // this one goes around the IOMMU
		behind(vtd, run("iommu-nics", "two NICs on a wire", "nics", 2, wire("e1000e")...)),
		behind(vtd, run("iommu-nics-virtio", "the same with virtio", "nics", 2, wire("virtio-net-pci,"+translated)...)),
		behind(amdVi, run("iommu-amd", "a stray DMA is stopped", "pci silent", 2,
			"-device", "edu", "-device", "pci-bridge,id=b,chassis_nr=1", "-device", "edu,bus=b,addr=3"), "^stopped: a stray DMA of 0000:01"),
		behind(amdVi, run("iommu-amd-disks", "disks under load, with checksums", "disks", 2,
			"-drive", drive("a"), "-device", "nvme,drive=a,serial=1", "-drive", drive("b"), "-device", "virtio-blk-pci,drive=b,serial=2,"+translated)),
		behind(vtd, run("iommu-nics-vmxnet3", "the same with vmxnet3", "nics", 2, wire("vmxnet3")...)),
		run("nics-virtio", "the same with virtio", "nics", 2, wire("virtio-net-pci")...),
	}
}

// translated has a virtio device of QEMU use memory by way of the IOMMU.
const translated = "disable-legacy=on,iommu_platform=on"

// IOMMUs of QEMU, by the names that Ringo has for them.
var (
	vtd   = [2]string{"VT-d", "intel-iommu,intremap=on"}
	amdVi = [2]string{"AMD-Vi", "amd-iommu,intremap=on"}
)

// behind puts an IOMMU before the machine's devices. With nothing but a verdict expected,
// no device may do what it stops.
func behind(iommu [2]string, s qt.Case, want ...string) qt.Case {
	s.Timeout = 8 * time.Minute // each access is looked up
	s.Args = append([]string{"-machine", "q35", "-device", iommu[1]}, s.Args...)
	s.Script = qt.Expect(append(append([]string{"^IOMMU: " + iommu[0]}, want...), "verdict: PASS")...)
	if len(want) == 0 {
		s.Forbid = append(s.Forbid, "was not given")
	}
	return s
}

// wire joins two NICs of a kind by QEMU's hub.
func wire(card string) []string {
	var args []string
	for _, id := range []string{"a", "b"} {
		args = append(args, "-netdev", "hubport,hubid=0,id="+id, "-device", card+",romfile=,netdev="+id)
	}
	return args
}

// ryzen runs what it can of the conformance suite on AMD-V in Bochs, whose
// processor saves the next instruction's address. Left out is what its VMRUN gets
// wrong: it does not load CR2, a triple fault of the guest is one of the host, a
// single step of the guest is one too, no interrupt of the host ends a guest that
// computes, and a window does not open after a loaded shadow, but only when IF changes.
func ryzen() qt.Case {
	const cases = "^(state/[^c]|exit/[^t]|memory/|event/(e|o|r|c|nmi/|nmi-[^l])|(x2apic/)?interrupt/[^l]|x2apic/[^i]|xapic/|kick/before)"
	return qt.Case{
		Name: "bochs-svm", About: "the conformance suite on svm, with NRIP save", Emulator: qt.Bochs, CPU: qt.Ryzen,
		Timeout: 4 * time.Minute, Image: "ringo-test", Append: "seed={seed} test=conformance cases=" + cases,
		Script: qt.Expect("verdict: PASS"), Forbid: []string{"^FAIL "},
	}
}

// failures end the machine on purpose and check what it says.
func failures() []qt.Case {
	end := func(name, about, options string, want ...string) qt.Case {
		return qt.Case{
			Name: name, About: about, SMP: 2, Timeout: time.Minute, Image: "ringo-test",
			Append: "ringo seed={seed} " + options, Script: qt.Expect(want...), Exit: qt.Killed, Failing: true,
		}
	}
	watchdog := func(name, about, how string, want []qt.Step, args ...string) qt.Case {
		s := end("watchdog-"+name, about, "panic=halt test=watchdog stand="+how)
		s.Script = append(qt.Expect("^the machine has worked for 15s"), want...)
		s.Timeout, s.Args = 3*time.Minute, append(args, qt.Resettable...)
		return s
	}
	halted := watchdog("halt", "a machine that halts on purpose stays halted", "halt", []qt.Step{{Expect: "^halted", Wait: 35 * time.Second}}, "-device", "i6300esb")
	halted.Forbid, halted.Idle = []string{"^the watchdog "}, true
	return []qt.Case{
		halted,
		watchdog("esb", "the 6300ESB's watchdog resets a machine of which one CPU stands still, and no other", "cpu",
			qt.Expect(`^the watchdog i6300esb has reset the machine; its log: "the last words"`, "^verdict: PASS"), "-device", "i6300esb"),
		watchdog("tco", "the chip set's watchdog resets a machine whose interrupts work but not Go", "go",
			qt.Expect(`^the watchdog TCO has reset the machine; its log: "the last words"`, "^verdict: PASS"), "-machine", "q35", "-global", "ICH9-LPC.noreboot=off"),
		end("panic-halt", "a Go panic prints its stack trace and halts", "panic=halt test=panic",
			"^panic: planted in a goroutine", `^goroutine \d+`, "^RINGO STOPPED: the program ended with exit code 2", "^halted"),
		end("panic-reboot", "a Go panic reboots where that is configured", "panic=reboot test=panic",
			"^panic: planted in a goroutine", "^RINGO STOPPED: ", "^rebooting"),
		end("panic-warm", "with live=on that reboot skips the firmware", "panic=reboot live=on test=warm-panic",
			"^panic: planted in a goroutine", "^restarting without the firmware", "^verdict: PASS"),
		end("fault-nucleus", "a fault inside the nucleus prints registers and stack", "panic=halt test=fault",
			`^RINGO STOPPED: exception 14 \(page fault\)`, "^in nucleus code, CPU", "^RAX ", "^stack:",
			`nucleus\.Notify|posted\.\(\*Descriptor\)\.Notify`, "nucleus.serveSyscall", "^halted"),
	}
}
