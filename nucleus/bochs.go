package nucleus

import (
	"ringo/nucleus/reg"
	"ringo/x86"
	"ringo/x86/emulator"
)

// unannouncedEmulator reports whether this is Bochs, which lacks CPUID's hypervisor bit. ecx is ECX of leaf 1.
func unannouncedEmulator(ecx uint32) bool {
	return ecx&x86.CPUID1ECXVMX != 0 && uint32(reg.ReadMSR(x86.MSRVMXBasic)) == emulator.BochsRevision
}

// InBochs reports whether the machine is the emulator Bochs, with an Intel processor.
func InBochs() bool {
	_, _, ecx, _ := reg.CPUID(x86.CPUIDVersion, 0)
	return unannouncedEmulator(ecx)
}
