package nucleus

import (
	"ringo/nucleus/reg"
	"ringo/x86"
)

// On some of Intel's processors the TSC-deadline timer goes wrong once TSC_ADJUST has been
// written, by us or by the firmware. Newer microcode fixes that. (Linux's apic.c has the
// same list.)

// deadlineErratum identifies a processor by EAX of CPUID 1.
type deadlineErratum struct {
	signature uint32
	steppings uint32 // bits of the last digit that do not count
	mended    uint32 // revision of the microcode
}

var deadlineErrata = [...]deadlineErratum{
	{0x306f2, 0, 0x3a}, // Haswell servers
	{0x306f4, 0, 0x0f},
	{0x406f0, 15, 0x0b000020}, // Broadwell servers
	{0x50662, 0, 0x11},
	{0x50663, 0, 0x0700000e},
	{0x50664, 0, 0x0f00000c},
	{0x50665, 0, 0x0e000003},
	{0x50653, 0, 0x01000136}, // Skylake servers
	{0x50654, 0, 0x02000014},
	{0x306c0, 15, 0x22}, // and each generation's models for desktops and laptops
	{0x40650, 15, 0x20},
	{0x40660, 15, 0x17},
	{0x306d0, 15, 0x25},
	{0x40670, 15, 0x17},
	{0x406e0, 15, 0xb2},
	{0x506e0, 15, 0xb2},
	{0x806e0, 15, 0x52},
	{0x906e0, 15, 0x52},
}

// deadlineMended returns the microcode that a processor needs for its TSC-deadline timer, or 0 if the
// timer is as it should be. Emulators have revision 0.
func deadlineMended(signature, revision uint32) uint32 {
	for i := range deadlineErrata {
		e := &deadlineErrata[i]
		if signature&^e.steppings == e.signature && revision != 0 && revision < e.mended {
			return e.mended
		}
	}
	return 0
}

// useDeadline reports whether the timer interrupts come by the TSC-deadline timer.
func (c *CPU) useDeadline() bool {
	signature, _, ecx, _ := reg.CPUID(x86.CPUIDVersion, 0)
	if ecx&x86.CPUID1ECXTSCDeadline == 0 || reg.TimerIsClock() {
		return false
	}
	if microcodeInfo.processor.AMD || ecx&x86.CPUID1ECXHypervisor != 0 {
		return true
	}
	needs := deadlineMended(signature, microcodeInfo.now[0])
	if needs != 0 && c.number == 0 {
		earlyPrint("nucleus: the TSC-deadline timer is not used: this processor's is wrong before microcode revision ")
		earlyHex(uint64(needs))
		earlyPrint(", which the bundle can bring\n")
	}
	return needs == 0
}
