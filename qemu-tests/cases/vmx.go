package cases

import (
	"fmt"
	"slices"
	"time"

	qt "ringo/qemu-tests"
	"ringo/qemu-tests/tiny"
)

// vmxGuests show VT-x, in Bochs: the same suite and guests as on AMD-V, and
// processors from which a control was taken away.
func vmxGuests() []qt.Case {
	list := append(vmxImage(), vmxLinux()...)
	list = append(list, vmxTiny()...)
	return append(list, vmxWithout()...)
}

// vmxImage runs the groups of the test image that have guests. Bochs' clock
// counts instructions, and its second has fewer instructions than QEMU's. So
// time limits are harder to keep there.
func vmxImage() []qt.Case {
	run := func(name, about, options string, smp int) qt.Case {
		return qt.Case{
			Name: "bochs-" + name, About: about, Emulator: qt.Bochs, SMP: smp, Timeout: 5 * time.Minute,
			Image: "ringo-test", Append: "seed={seed} " + options,
			Script: qt.Expect("verdict: PASS"), Forbid: []string{"^FAIL "}, Soak: true,
		}
	}
	// Skylake in Bochs has no SPEC_CTRL.
	speculation := run("speculation", "a guest has a SPEC_CTRL of its own", "test=conformance cases=^msr/", 1)
	speculation.CPU, speculation.Script = qt.IceLake, qt.Expect("PASS msr/spec-ctrl", "verdict: PASS")
	return []qt.Case{
		speculation,
		run("conformance-1", "the conformance suite on vmx, 1 CPU", "test=conformance", 1),
		run("conformance-2", "the conformance suite on vmx, 2 CPUs", "test=conformance", 2),
		run("conformance-bare", "the conformance suite on vmx, without what is optional", "test=conformance without="+optional, 1),
		run("conformance-xapic", "the cases of the xAPIC page, with the processor delivering interrupts",
			"test=conformance cases=^xapic/[^c] without=vmx-preemption-timer", 1),
		run("conformance-page", "the same on a processor that serves the registers alone",
			"test=conformance cases=^xapic/ without=virtual-interrupt-delivery", 1),
		run("latency", "wake-up and stop-the-world beside guests that spin, on VT-x", "test=latency,pauses,ports", 1),
		run("interrupt-rates", "frequent interrupts are coalesced, and short halts are polled", "test=interrupt-rates", 2),
		run("shares", "shares and weights of guests, on VT-x", "test=shares,weights,greedy", 1),
		run("hostile", "guests that misbehave at random, on VT-x", "test=hostile limit=100ms", 2),
		run("wander", "vCPUs change CPUs all the time, with a VMCLEAR and a VMPTRLD", "test=wander", 2),
	}
}

// optional lists the VT-x features that package vmx uses only if they are
// present. It omits the preemption timer: without that timer, Bochs' processor
// never leaves a guest that has disabled interrupts
// (docs/internals/emulators.md).
const optional = "acknowledge-interrupt-on-exit,vpid,rdtscp,invpcid,wbinvd-exiting,pause-loop-exiting,pml,tsc-scaling," +
	"virtualize-apic-accesses,virtualize-x2apic-mode,apic-register-virtualization,virtual-interrupt-delivery," +
	"2-mbyte-ept-pages,1-gbyte-ept-pages,ept-accessed-and-dirty-flags,single-context-invept"

// vmxLinux boots Debian's cloud kernel, with as many and with more vCPUs than
// CPUs. The kernel's own tests of its ciphers, half of its way to init, are
// left out, and so are the guest's checks that take long in Bochs.
func vmxLinux() []qt.Case {
	var list []qt.Case
	for _, n := range []struct {
		vcpus, cpus    int
		suffix, option string
	}{
		{vcpus: 1, cpus: 1},
		{vcpus: 2, cpus: 1},
		{vcpus: 2, cpus: 2},
		{vcpus: 4, cpus: 2},
		{vcpus: 2, cpus: 1, suffix: "-xapic", option: "nox2apic "}, // stays in xAPIC mode
	} {
		list = append(list, qt.Case{
			Name:     fmt.Sprintf("bochs-linux-%d-on-%d%s", n.vcpus, n.cpus, n.suffix),
			About:    fmt.Sprintf("Debian's cloud kernel in a VM with %d vCPUs on %d CPUs, VT-x", n.vcpus, n.cpus),
			Emulator: qt.Bochs, SMP: n.cpus, Memory: "1G", Timeout: 6 * time.Minute,
			Config: fmt.Sprintf("vms:\n- name: linux\n  memory: 256M\n  vcpus: %d\n  kernel: vmlinuz\n  initrd: initramfs\n"+
				"  cmdline: console=ttyS0 quiet panic=-1 cryptomgr.notests %sringo.test=timer,registers,interrupts\n",
				n.vcpus, n.option),
			Files: map[string]qt.Source{
				"vmlinuz":   {Build: "cache/vmlinuz-cloud"},
				"initramfs": {Build: "cache/initramfs-test.cpio"},
			},
			Script: qt.Expect(fmt.Sprintf(`RINGO-GUEST-UP cpus=%d mem=\d+kB clocksource=\w`, n.vcpus),
				"RINGO-CHECK timer PASS", "RINGO-CHECK registers PASS", "RINGO-CHECK interrupts PASS", "RINGO-GUEST-DONE failed=0"),
			Exit: qt.Killed, Soak: true,
		})
	}
	return list
}

// vmxTiny runs the small programs of tinyGuests. It leaves out the cases that
// disturb the emulator, because they need QEMU's monitor.
func vmxTiny() []qt.Case {
	list := slices.DeleteFunc(tinyGuests(), func(s qt.Case) bool { return s.Disturbed })
	for i := range list {
		s := &list[i]
		s.Name, s.About = "bochs-"+s.Name, s.About+", on VT-x"
		s.Emulator, s.SMP, s.Timeout = qt.Bochs, min(s.SMP, 2), 2*time.Minute
	}
	return list
}

// vmxWithout takes a control away that is needed, and names one that is none:
// the node says what is wrong, stays up, and serves its console.
func vmxWithout() []qt.Case {
	without := func(name, about, word string, want ...string) qt.Case {
		s := qt.Case{
			Name: "bochs-without-" + name, About: about, Emulator: qt.Bochs, SMP: 1, Timeout: 2 * time.Minute,
			Append: "attach=no without=" + word,
			Config: "vms:\n- name: tiny\n  memory: 16M\n  kernel: guest\n  boot-protocol: pvh\n",
			Files:  map[string]qt.Source{"guest": {Bytes: tiny.Hello}},
			Script: qt.Expect(want...), Exit: qt.Killed,
		}
		s.Script = append(s.Script, qt.Step{Expect: "ringo> ", Send: "stats\r"}, qt.Step{Expect: "^up for .* memory for VMs"})
		return s
	}
	return []qt.Case{
		without("ept", "without EPT no VM runs; the node says so and stays up", "ept",
			`VMs cannot run on this machine: VT-x: secondary processor-based VM-execution control "enable EPT" .*lacks a feature`),
		without("nonsense", "a feature that does not exist is refused with the list of those that do", "ept,warp-drive",
			`unknown VT-x feature "warp-drive"; there are .*unrestricted-guest`),
	}
}
