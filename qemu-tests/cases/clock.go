package cases

import (
	"time"

	qt "ringo/qemu-tests"
)

// clocks are machines whose TSC counts as one that is not steady, with each timer that can
// be the clock in its place.
func clocks() []qt.Case {
	const option = "without=invariant-tsc"
	image := func(name, about, clock, groups string) qt.Case {
		return qt.Case{
			Name: name, About: about, SMP: 2, Timeout: 5 * time.Minute, Image: "ringo-test",
			Append: "ringo seed={seed} " + option + " test=" + groups, Script: qt.Expect(" clock "+clock+", ", "verdict: PASS"), Forbid: []string{"^FAIL "},
		}
	}
	var list []qt.Case
	for _, c := range []struct {
		name, clock string
		args        []string
	}{
		{"hpet", "HPET", nil},
		{"acpi-timer", "ACPI timer", []string{"-no-hpet"}},
	} {
		guest := pauses()
		guest.Name, guest.About = "linux-"+c.name, "Linux in a VM keeps time where the "+c.clock+" is the node's clock"
		guest.Append, guest.Args = option, c.args
		guest.Script = append(qt.Expect("^  clock       "+c.clock+": "), guest.Script...)
		runtime := image("nucleus-"+c.name, "the runtime's stress tests with the "+c.clock+" as the clock", c.clock, "all")
		runtime.Args = c.args
		list = append(list, guest, runtime)
	}
	vmx := image("bochs-conformance-hpet", "guests' TSC on vmx where the HPET is the clock", "HPET", "conformance cases=tsc|timer|deadline")
	vmx.Emulator, vmx.SMP = qt.Bochs, 1
	counters := qt.Case{
		Name: "bochs-counters", About: "time stamp counters that somebody writes are set right", Emulator: qt.Bochs, SMP: 2, Timeout: 4 * time.Minute,
		Image: "ringo-test", Append: "seed={seed} test=counters,timer,clock", Script: qt.Expect("verdict: PASS"), Forbid: []string{"^FAIL "},
	}
	amd := counters
	amd.Name = "bochs-counters-amd"
	amd.About = "the same without TSC_ADJUST"
	amd.CPU = qt.Ryzen
	amd.SMP = 3
	busy := counters
	busy.Name = "counters"
	busy.About = "nothing is wrong with the time of a machine that is stopped again and again from outside"
	busy.Emulator = qt.QEMU
	busy.Disturbed = true
	busy.Append = "ringo seed={seed} test=counters rounds=100"
	leave := image("leave-tsc", "another timer becomes the clock while guests run", "TSC", "leave-tsc,timer,clock")
	leave.Append = "ringo seed={seed} test=leave-tsc,timer,clock"
	leaveVMX := leave
	leaveVMX.Name, leaveVMX.About, leaveVMX.Emulator = "bochs-leave-tsc", "the same on VT-x", qt.Bochs
	leaveVMX.Append = "seed={seed} test=leave-tsc,timer,clock"
	return append(list, leave, leaveVMX, busy, counters, amd, vmx, image("conformance-hpet", "the conformance suite on svm where the HPET is the clock", "HPET", "conformance"))
}
