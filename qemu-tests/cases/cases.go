package cases

import (
	"fmt"
	"strings"
	"time"

	qt "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
	"ringo/x86/microcode/microcodetest"
)

// Cases lists all tests on emulated machines.
func Cases() []qt.Case {
	var all []qt.Case
	all = append(all, baseline()...)
	all = append(all, nucleus()...)
	all = append(all, imageGuests()...)
	all = append(all, vmxGuests()...)
	all = append(all, moves()...)
	all = append(all, bundles()...)
	all = append(all, linuxGuests()...)
	all = append(all, clocks()...)
	all = append(all, otherSystems()...)
	all = append(all, firmwareGuests()...)
	all = append(all, bootLoaders()...)
	all = append(all, emulatedNICs()...)
	all = append(all, guestIdentities()...)
	all = append(all, guestSockets())
	all = append(all, installers()...)
	all = append(all, cardGuests()...)
	all = append(all, driverVMs()...)
	all = append(all, driverVMKills())
	all = append(all, newer()...)
	all = append(all, underKVM()...)
	all = append(all, innerHypervisors()...)
	all = append(all, mistakes()...)
	all = append(all, debianGuests()...)
	all = append(all, managedNodes()...)
	all = append(all, pagingCases()...)
	all = append(all, discs()...)
	all = append(all, loaders()...)
	all = append(all, updates()...)
	all = append(all, liveRestarts()...)
	all = append(all, reports()...)
	all = append(all, selfTests()...)
	all = append(all, platforms()...)
	all = append(all, bochsNucleus()...)
	return append(all, tinyGuests()...)
}

// checks are what testinit verifies from inside a Linux guest.
const checks = "ringo.test=timer,clock,cpus,registers,churn,memory,interrupts,input"

// guestScript is what a Linux guest with testinit shows, from its first line
// to its last.
func guestScript(cpus int) []qt.Step {
	return []qt.Step{
		{Expect: fmt.Sprintf(`RINGO-GUEST-UP cpus=%d mem=\d+kB clocksource=\w`, cpus)},
		{Expect: "RINGO-CHECK timer PASS"},
		{Expect: "RINGO-CHECK clock PASS"},
		{Expect: "RINGO-CHECK cpus PASS"},
		{Expect: "RINGO-CHECK registers PASS"},
		{Expect: "RINGO-CHECK churn PASS"},
		{Expect: "RINGO-CHECK memory PASS"},
		{Expect: "RINGO-CHECK interrupts PASS"},
		{Expect: `RINGO-INPUT\?`, Send: "seed {seed}\n"},
		{Expect: `RINGO-INPUT "seed {seed}"`},
		{Expect: "RINGO-GUEST-DONE failed=0"},
	}
}

// baseline boots the guests' kernels without Ringo: if one of these fails,
// the fault is not Ringo's.
func baseline() []qt.Case {
	var list []qt.Case
	for _, kernel := range []string{"cloud", "generic"} {
		list = append(list, qt.Case{
			Name:   "bare-" + kernel,
			About:  "Debian's " + kernel + " kernel with the test guest, without Ringo",
			SMP:    2,
			Kernel: "cache/vmlinuz-" + kernel,
			Initrd: "cache/initramfs-test.cpio",
			Append: "console=ttyS0 quiet panic=-1 " + checks,
			Script: guestScript(2),
		})
	}
	return list
}

// nucleus runs the test image: the Go runtime at CPL0 under stress, on 1, 2
// and 4 CPUs.
func nucleus() []qt.Case {
	var list []qt.Case
	for _, cpus := range []int{1, 2, 4} {
		list = append(list, qt.Case{
			Name:    fmt.Sprintf("nucleus-%d", cpus),
			About:   fmt.Sprintf("the runtime's stress tests at CPL0 on %d CPUs", cpus),
			SMP:     cpus,
			Timeout: 5 * time.Minute,
			Image:   "ringo-test",
			Append:  "ringo test=all seed={seed}",
			Script:  qt.Expect("verdict: PASS"),
			Forbid:  []string{"^FAIL "},
			Soak:    true,
		})
	}
	return append(list, qt.Case{
		Name: "smt-off", About: "one thread of each core starts", SMP: 4, Exit: qt.Killed,
		Args: []string{"-smp", "4,cores=2,threads=2"}, Append: "smt=off", Script: qt.Expect(`^  processor .*, 2 CPUs at `),
	})
}

// bundles gives the node bundles that it must refuse with a clear message,
// and stay up.
func bundles() []qt.Case {
	node := func(name, about string, s qt.Case, want string) qt.Case {
		s.Name, s.About, s.Exit = name, about, qt.Killed
		s.Script = []qt.Step{{Expect: want}}
		return s
	}
	return []qt.Case{
		node("bundle-none", "no bundle", qt.Case{}, `(?i)no bundle`),
		node("bundle-broken", "bytes that are no archive", qt.Case{Broken: []byte("#!/bin/sh\nthis is no archive\n")}, "broken archive at byte 0"),
		node("bundle-unknown-key", "a key that does not exist", qt.Case{Config: "node:\n  nmae: x\n"},
			`ringo\.yaml:2: node\.nmae: unknown key`),
		node("bundle-file-absent", "a file that is named but absent",
			qt.Case{Config: "vms:\n- name: a\n  memory: 64M\n  kernel: vmlinuz\n"},
			`ringo\.yaml:4: vms\[0\]\.kernel: no such file`),
		node("bundle-too-much-memory", "more memory than the host has", qt.Case{
			Config: "vms:\n- name: a\n  memory: 64G\n  kernel: hello\n",
			Files:  map[string]qt.Source{"hello": {Bytes: tiny.Hello}},
		}, `ringo\.yaml:3: vms\[0\]\.memory: .*needs 65536 MiB`),
		microcodes("bundle-microcode", qt.Case{SMP: 2, NeedsTCG: "the update is for an EPYC"}, microcodetest.AMD(map[uint32]uint16{0x800f12: 1}, microcodetest.Patch{Revision: 0xfffffff, Number: 1, Size: 3200})),
		microcodes("bochs-microcode", qt.Case{Emulator: qt.Bochs}, microcodetest.Intel(0xfffffff, 0x50654, 0xff, 4096)),
	}
}

// microcodes gives the processor an update, beside a damaged file. No emulator takes one.
func microcodes(name string, s qt.Case, update []byte) qt.Case {
	s.Name, s.About, s.Exit = name, "microcode for the emulated processor, and a file that is none", qt.Killed
	s.Config = "node:\n  name: updated\n"
	s.Files = map[string]qt.Source{
		"microcode/a": {Bytes: func() []byte { return []byte("nothing that a processor would take") }},
		"microcode/b": {Bytes: func() []byte { return update }},
	}
	s.Script = qt.Expect(`microcode +0x\w+, the processor did not take the bundle's 0xfffffff$`, "microcode/a: unusable microcode at byte 0")
	return s
}

// linuxGuests boot Debian's kernels to the test guest on 1, 2 and 4 vCPUs. They run the
// kernel's cipher self-tests, which use the vector registers; most other cases skip them.
func linuxGuests() []qt.Case {
	var list []qt.Case
	for _, kernel := range []string{"cloud", "generic"} {
		for _, cpus := range []int{1, 2, 4} {
			list = append(list, qt.Case{
				Name:    fmt.Sprintf("linux-%s-%d", kernel, cpus),
				About:   fmt.Sprintf("Debian's %s kernel in a VM with %d vCPUs", kernel, cpus),
				SMP:     min(qt.ForGuests(qt.QEMU, cpus), 4),
				Memory:  "2G",
				Timeout: 4 * time.Minute,
				Config: fmt.Sprintf("vms:\n- name: linux\n  memory: 256M\n  vcpus: %d\n  kernel: vmlinuz\n  initrd: initramfs\n  cmdline: console=ttyS0 quiet panic=-1 %s\n",
					cpus, checks),
				Files: map[string]qt.Source{
					"vmlinuz":   {Build: "cache/vmlinuz-" + kernel},
					"initramfs": {Build: "cache/initramfs-test.cpio"},
				},
				Script: guestScript(cpus),
				Exit:   qt.Killed,
				Soak:   kernel == "cloud",
			})
		}
	}
	return append(list, onOneCPU(list[1]), onNodes(list[1]), withoutACPI(), grub())
}

// onOneCPU is a test case whose vCPUs share a CPU. QEMU runs no guests on the first of the two.
func onOneCPU(s qt.Case) qt.Case {
	s.Name, s.About, s.SMP = s.Name+"-on-1", s.About+" on one CPU", 2
	return s
}

// onNodes is a test case on a machine with two sockets, each with memory of its own.
func onNodes(s qt.Case) qt.Case {
	s.Name = "numa"
	s.About = "a VM on a machine with two NUMA nodes"
	s.SMP = 4
	s.Soak = false
	s.Args = []string{
		"-smp", "4,sockets=2", "-object", "memory-backend-ram,id=a,size=1G", "-object", "memory-backend-ram,id=b,size=1G",
		"-numa", "node,nodeid=0,cpus=0-1,memdev=a", "-numa", "node,nodeid=1,cpus=2-3,memdev=b", "-numa", "dist,src=0,dst=1,val=21",
	}
	s.Script = append(qt.Expect(`^  NUMA node 0 102\d MiB, CPUs 0 1$`, `^  NUMA node 1 102\d MiB, CPUs 2 3$`), s.Script...)
	return s
}

// grub boots GRUB as a guest. To turn its machine off it reads the ACPI tables from the
// RSDT on.
func grub() qt.Case {
	return qt.Case{
		Name:   "grub",
		About:  "GRUB's own image starts by Multiboot, and its halt turns the VM off",
		Config: "vms:\n- name: grub\n  memory: 64M\n  kernel: grub\n",
		Files:  map[string]qt.Source{"grub": {Build: "cache/grub", Make: corebootGRUB}},
		Script: qt.Expect("GRUB is up", "the guest has powered off"),
		Exit:   qt.Killed,
	}
}

// withoutACPI has Linux find its processors and interrupts as a system does that is
// older than ACPI. Its vCPUs share one CPU, since QEMU can hang a Linux whose vCPUs run in parallel.
func withoutACPI() qt.Case {
	return qt.Case{
		Name:    "linux-mp",
		About:   "Linux without ACPI finds its vCPUs and interrupts in the MP tables",
		Memory:  "2G",
		Timeout: 4 * time.Minute,
		Config: "vms:\n- name: linux\n  memory: 256M\n  vcpus: 2\n  kernel: vmlinuz\n  initrd: initramfs\n" +
			"  cmdline: console=ttyS0 acpi=off panic=-1 ringo.test=cpus,interrupts,input\n",
		Files: map[string]qt.Source{
			"vmlinuz":   {Build: "cache/vmlinuz-generic"},
			"initramfs": {Build: "cache/initramfs-test.cpio"},
		},
		Script: []qt.Step{
			{Expect: "Intel MultiProcessor Specification v1.4"},
			{Expect: `RINGO-GUEST-UP cpus=2`},
			{Expect: "RINGO-CHECK interrupts PASS"},
			{Expect: `RINGO-INPUT\?`, Send: "seed {seed}\n"},
			{Expect: "RINGO-GUEST-DONE failed=0"},
		},
		Exit: qt.Killed,
	}
}

// discs boots Ringo as a PC with a BIOS does: from a CD, by GRUB.
func discs() []qt.Case {
	return []qt.Case{{
		Name:    "cd-linux",
		About:   "GRUB loads the image and a bundle from a CD, and a Linux guest runs",
		SMP:     2,
		Memory:  "2G",
		CD:      true,
		Timeout: 4 * time.Minute,
		Append:  "panic=reboot metrics",
		Config: "vms:\n- name: linux\n  memory: 256M\n  kernel: vmlinuz\n  initrd: initramfs\n  cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests " +
			checks + "\n",
		Files: map[string]qt.Source{
			"vmlinuz":   {Build: "cache/vmlinuz-cloud"},
			"initramfs": {Build: "cache/initramfs-test.cpio"},
		},
		// The metrics show that the options arrived.
		Script: append([]qt.Step{{Expect: "^ringo-metrics"}}, guestScript(1)...),
		Exit:   qt.Killed,
	}}
}

// bochsNucleus runs the test image on an Intel processor, where x2APIC, the
// TSC-deadline timer, RDRAND and AVX-512's state are used.
//
// On two CPUs a signal costs more ticks of Bochs than pass until the runtime sends the
// next: what it wants to stop there goes on because the nucleus leaves it time.
func bochsNucleus() []qt.Case {
	run := func(cpus int) qt.Case {
		return qt.Case{
			Name:     fmt.Sprintf("bochs-nucleus-%d", cpus),
			About:    fmt.Sprintf("the runtime's stress tests at CPL0 on an Intel model with %d CPUs", cpus),
			Emulator: qt.Bochs,
			SMP:      cpus,
			Timeout:  5 * time.Minute,
			Image:    "ringo-test",
			Append:   "test=all seed={seed}",
			Script:   qt.Expect("verdict: PASS"),
			Forbid:   []string{"^FAIL "},
		}
	}
	return []qt.Case{run(1), run(2)}
}

// tinyGuests run small programs that test one thing each. What they print is
// in their package; the node reports how a VM ended.
func tinyGuests() []qt.Case {
	guest := func(name, about string, cpus int, program func() []byte, want ...string) qt.Case {
		return qt.Case{
			Name: "tiny-" + name, About: about, SMP: min(cpus, 4), Timeout: time.Minute,
			Config: fmt.Sprintf("vms:\n- name: tiny\n  memory: 16M\n  vcpus: %d\n  kernel: guest\n  boot-protocol: pvh\n  debug-exit: true\n", cpus),
			Files:  map[string]qt.Source{"guest": {Bytes: program}},
			Script: qt.Expect(want...),
			Forbid: []string{"^FAIL "},
			Exit:   qt.Killed,
		}
	}
	return []qt.Case{
		guest("hello", "a PVH kernel prints a line", 1, tiny.Hello, "hello from a tiny guest"),
		guest("smp", "four vCPUs start and interrupt each other", 4, func() []byte { return tiny.SMP(4, 200) }, "processors: 4", `rounds: [2-9]\d\d`),
		guest("ticks", "timer interrupts arrive, computing and halted", 1, func() []byte { return tiny.TickCheck(50) }, "ticks while busy", "ticks while halted"),
		counted(guest("canary", "no register changes over exits and interrupts", 1, func() []byte {
			return tiny.Canary(tiny.CanaryOptions{Rounds: 200, Seed: 7, Port: 0x61})
		}, `canaries alive after \d+ interrupts`)),
		multiboot(guest("multiboot", "a Multiboot 1 kernel starts and is told the memory", 1, tiny.Multiboot, `multiboot: 1[45]\d{3} KiB above 1 MiB`)),
		disturbed(guest("closed", "interrupts come only where IF is set", 1, func() []byte { return tiny.Closed(1000) }, "interrupts only where IF was set")),
		guest("tasks", "hardware task switches", 1, tiny.Tasks, "double fault in a task", "returned from a task", "jumped to a task"),
		failing(guest("triplefault", "a triple fault stops the VM with a report", 1, tiny.TripleFault, `(?i)triple fault`)),
	}
}

// multiboot lets the node find out by itself how the kernel boots.
func multiboot(s qt.Case) qt.Case {
	s.Config = strings.Replace(s.Config, "boot-protocol: pvh", "boot-protocol: auto", 1)
	return s
}

// counted lets the machine's clock count instructions. The timer of such a
// test case is so fast that a slow machine would do nothing else than serve it.
func counted(s qt.Case) qt.Case {
	s.Icount = true
	return s
}

// disturbed marks a test case in which QEMU's processors are disturbed.
func disturbed(s qt.Case) qt.Case {
	s.Disturbed = true
	return s
}

// failing marks a test case whose machine fails on purpose.
func failing(s qt.Case) qt.Case {
	s.Failing = true
	return s
}
