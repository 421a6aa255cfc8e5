package cpuid

import "strings"

// The features of the named baselines. Each baseline also has the features of the one before. They are named after the
// levels of the x86-64 psABI, and also have what else all servers of that time had.
const (
	level2 = `fpu de pse tsc msr pae mce cx8 apic sep mtrr pge mca cmov pat pse36 clflush mmx fxsr sse sse2
		syscall nx lm pni ssse3 cx16 sse4_1 sse4_2 popcnt lahf_lm
		x2apic hypervisor arat tsc_adjust pclmulqdq aes xsave rdtscp pdpe1gb`
	level3 = `avx avx2 bmi1 bmi2 f16c fma abm movbe
		fsgsbase smep xsaveopt rdrand`
)

// levelBits is the MAXPHYADDR of all levels: what the smallest machines have.
const levelBits = 39

// Level gives a baseline by its name: x86-64-v2 or x86-64-v3. Its guests are told Intel,
// since they take care then of what only Intel's processors leak.
func Level(name string) (Baseline, bool) {
	b := Baseline{Vendor: Intel, PhysAddrBits: levelBits, Features: strings.Fields(level2)}
	switch name {
	case "x86-64-v2":
	case "x86-64-v3":
		b.Features = append(b.Features, strings.Fields(level3)...)
	default:
		return Baseline{}, false
	}
	return b, true
}
