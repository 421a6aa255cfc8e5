package emulator

// TCG reports whether QEMU emulates the processor, by EBX, ECX and EDX of CPUID leaf
// 4000_0000H, "TCGTCGTCGTCG". The leaf is there if CPUID names a hypervisor.
func TCG(ebx, ecx, edx uint32) bool {
	return ebx == 0x54474354 && ecx == 0x43544743 && edx == 0x47435447
}

// BochsRevision is the revision identifier of the VMCS of Bochs' processors, which
// nothing else tells from those that they model.
const BochsRevision = 0x2B
