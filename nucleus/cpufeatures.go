package nucleus

import (
	"ringo/nucleus/reg"
	"ringo/x86"
)

// CPU feature check. Threads and guests migrate between CPUs at any time, and guests see the boot
// CPU's features. A CPU that lacks one of them is therefore not used: a machine may mix steppings
// or microcode revisions.

// featureWord is a register of CPUID with a feature in each bit.
type featureWord struct {
	leaf, sub uint32
	register  uint32 // 0 to 3: EAX to EDX
	ignored   uint32 // what differs without harm, or shows how the CPU is set up
}

const (
	// Debug stores, MONITOR, SMX, power and thermal management, xTPR, PDCM, DCA, OSXSAVE.
	ignoredBasicECX = 1<<2 | 1<<3 | 1<<4 | 1<<6 | 1<<7 | 1<<8 | 1<<14 | 1<<15 | 1<<18 | 1<<27
	// APIC, serial number, debug stores, thermal management, several threads, PBE.
	ignoredBasicEDX = 1<<9 | 1<<18 | 1<<21 | 1<<22 | 1<<28 | 1<<29 | 1<<31
	// SGX, TSX and memory encryption, which can be off on some and no guest has, OSPKE, and
	// that the processor has cores of several kinds.
	ignoredFeaturesEBX = 1<<2 | 1<<4 | 1<<11
	ignoredFeaturesECX = 1<<4 | 1<<13 | 1<<30
	ignoredFeaturesEDX = 1<<15 | 1<<18
)

var featureWords = [...]featureWord{
	{x86.CPUIDVersion, 0, 2, ignoredBasicECX},
	{x86.CPUIDVersion, 0, 3, ignoredBasicEDX},
	{x86.CPUIDFeatures, 0, 1, ignoredFeaturesEBX},
	{x86.CPUIDFeatures, 0, 2, ignoredFeaturesECX},
	{x86.CPUIDFeatures, 0, 3, ignoredFeaturesEDX},
	{x86.CPUIDFeatures, 1, 0, 0},
	{0xd, 0, 0, 0}, // XCR0
	{0xd, 1, 0, 0}, // forms of XSAVE
	{x86.CPUIDExtFeatures, 0, 2, 0},
	{x86.CPUIDExtFeatures, 0, 3, 1 << 9},
	{0x80000008, 0, 1, 0},
	{0x8000000a, 0, 3, 0}, // SVM
}

type features [len(featureWords)]uint32

var (
	firstFeatures features
	// lacking is what the CPU that starts lacks of word lackingWord.
	lacking, lackingWord uint32
)

// readFeatures reads the CPUID features of the calling CPU. A leaf that it does not have counts as 0.
func readFeatures(f *features) {
	for i := range featureWords {
		w := &featureWords[i]
		top, _, _, _ := reg.CPUID(w.leaf&0x80000000, 0)
		f[i] = 0
		if w.leaf > top {
			continue
		}
		eax, ebx, ecx, edx := reg.CPUID(w.leaf, w.sub)
		f[i] = [4]uint32{eax, ebx, ecx, edx}[w.register] &^ w.ignored
	}
}

// lacks returns the first word of which a CPU does not have all that f has, and those bits,
// or 0 and no bits.
func (f *features) lacks(own *features) (word, bits uint32) {
	for i := range f {
		if bits = f[i] &^ own[i]; bits != 0 {
			return uint32(i), bits
		}
	}
	return 0, 0
}

// noteLacks reports whether the calling CPU lacks something that the first one has.
func noteLacks() bool {
	var own features
	readFeatures(&own)
	lackingWord, lacking = firstFeatures.lacks(&own)
	return lacking != 0
}

// reportLacks returns what noteLacks has found, if anything.
func reportLacks() bool {
	if lacking == 0 {
		return false
	}
	names := [4]string{"EAX", "EBX", "ECX", "EDX"}
	w := &featureWords[lackingWord]
	earlyPrint("nucleus: of the first processor's features in ")
	earlyPrint(names[w.register])
	earlyPrint(" of CPUID ")
	earlyHex(uint64(w.leaf))
	earlyPrint(", another one lacks ")
	earlyHex(uint64(lacking))
	earlyPrint("; they need the same model, stepping and microcode\n")
	lacking = 0
	return true
}
