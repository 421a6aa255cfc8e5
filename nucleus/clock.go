package nucleus

import (
	"ringo/nucleus/reg"
	"ringo/x86"
)

// The node has one clock, which reg.ReadTSC reads. It is the TSC, unless that changes its
// frequency or differs between the CPUs: then it is the HPET or the ACPI timer, in ticks
// that the TSC should have. The TSC of guests follows from the clock. Where it is a timer,
// they read theirs by exits.

// clockSource is the timer that the TSC was measured with, and measuredHz what that gave.
var (
	clockSource timeSource
	measuredHz  uint64
)

// chooseClock leaves a TSC that is not steady.
func chooseClock() {
	readTSCAdjust()
	if !steadyTSC() && !leaveTSC() {
		earlyPrint("nucleus: the time stamp counter may change its frequency, and neither an HPET nor an ACPI timer can take its place: the clock may be wrong; turn on the HPET in the firmware's setup\n")
	}
}

// steadyTSC reports whether the TSC keeps its frequency. Hypervisors, which have the TSC of their guests
// in hand, promise it to few: the guest may go to another machine.
func steadyTSC() bool {
	if options.noInvariantTSC {
		return false
	}
	if _, _, ecx, _ := reg.CPUID(x86.CPUIDVersion, 0); ecx&x86.CPUID1ECXHypervisor != 0 {
		return true
	}
	if top, _, _, _ := reg.CPUID(x86.CPUIDExtVendor, 0); top < x86.CPUIDPower {
		return false
	}
	_, _, _, edx := reg.CPUID(x86.CPUIDPower, 0)
	return edx&x86.CPUID80000007EDXInvariantTSC != 0
}

// leaveTSC makes the timer the clock. It reports false if none can be: the PIT counts
// through its bits too fast.
func leaveTSC() bool {
	s := &clockSource
	if s.hz == 0 || s.down {
		return false
	}
	t := reg.Timer{Port: s.port, Mask: s.mask, Mul: tscHz/s.hz<<32 + tscHz%s.hz<<32/s.hz}
	if s.regs != 0 {
		t.Register = s.regs + hpetCounter
	}
	tscDeadline = false
	reg.UseTimer(t)
	return true
}

// Clock names what the clock is: TSC, HPET or ACPI timer.
func Clock() string {
	if !reg.TimerIsClock() {
		return "TSC"
	}
	return clockSource.name()
}

// MeasuredBy names the timer by which the TSC's frequency is known, or CPUID.
func MeasuredBy() string { return clockSource.name() }

func (s *timeSource) name() string {
	switch {
	case s.hz == 0:
		return "CPUID"
	case s.regs != 0:
		return "HPET"
	case s.port != 0:
		return "ACPI timer"
	}
	return "PIT"
}

// TSCDeadline reports whether the processors' timers end at a value of the TSC. Else they count down.
func TSCDeadline() bool { return tscDeadline }

// maxTimerSeconds is the longest interval between two reads of a timer that serves as the clock. The
// ACPI timer is through its 24 bits in 4.7 s.
const maxTimerSeconds = 1
