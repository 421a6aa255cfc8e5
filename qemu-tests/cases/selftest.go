package cases

import (
	"time"

	qt "ringo/qemu-tests"
)

// selfTests returns the cases that run the self-test on machines without a
// screen. TestSelfTest covers the boot media.
func selfTests() []qt.Case {
	const ctrlP = "\x10"
	numa := func(node, cpus string) []string {
		return []string{"-object", "memory-backend-ram,size=256M,id=m" + node, "-numa", "node,cpus=" + cpus + ",memdev=m" + node}
	}
	return []qt.Case{
		{
			Name: "self-test", About: "the self-test covers each NUMA node, and fails a machine without a NIC", Append: "selftest",
			SMP: 3, Memory: "512M", Timeout: 6 * time.Minute, Args: append(numa("0", "0-1"), numa("1", "2")...), NeedsTCG: "it names the CPUs for guests",
			Script: append(qt.Expect(
				`^Ringo self-test: FAILED`, `^  FAIL links +there is no NIC`, `^  skip Linux guest`,
				`^  ok   conformance CPU 1 .*NUMA node 0.* 0 failed`, `^  ok   conformance CPU 2 .*NUMA node 1.* 0 failed`,
			), qt.Step{Expect: `^Enter: `, Send: "\r"}, qt.Step{Expect: `^Ringo report 1$`}, qt.Step{Expect: `^Enter: `, Send: ctrlP}),
			Forbid: []string{`^  FAIL [^l]`},
		},
		{
			Name: "bochs-self-test", About: "the self-test on VT-x", Emulator: qt.Bochs, Append: "selftest",
			Timeout: 20 * time.Minute, Config: "vms: []", Drivers: true, Exit: qt.Killed,
			Script: qt.Expect(`^  ok   conformance CPU 0`, `^  ok   Linux guest`, `^Ringo self-test: `),
			Forbid: []string{`^  FAIL [^l]`},
		},
		{
			Name: "no-devices", About: "a node without a bundle says that it lacks NIC, disk and keyboard", Exit: qt.Killed,
			Args:   []string{"-machine", "pc,i8042=off", "-vga", "std"},
			Script: qt.Expect(`has no NIC that Ringo can use`, `has no disk .* the IDE adapter`, `no PS/2 or USB keyboard`),
			Forbid: []string{`DHCP`, `has no keys`},
		},
	}
}
