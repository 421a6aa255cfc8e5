package selftest

import "fmt"

// CoreKind describes a core by what may differ within a machine: its signature, and on a hybrid processor
// its type. Intel's low-power cores differ from its other efficiency cores only by their lack of an L3 cache.
func CoreKind(cpuid func(leaf, sub uint32) (eax, ebx, ecx, edx uint32)) string {
	const (
		intelHybrid, intelAtom = 1 << 15, 0x20 // leaf 7 EDX; leaf 1AH EAX[31:24]
		amdHybrid              = 1 << 30       // leaf 8000_0026H EAX
	)
	leaf := func(leaf, sub uint32) (r [4]uint32) {
		if last, _, _, _ := cpuid(leaf&0x8000_0000, 0); leaf <= last {
			r[0], r[1], r[2], r[3] = cpuid(leaf, sub)
		}
		return r
	}
	kind := fmt.Sprintf("model %x", leaf(1, 0)[0])
	intel, amd := leaf(7, 0)[3]&intelHybrid != 0, leaf(0x8000_0026, 0)
	atom := intel && leaf(0x1a, 0)[0]>>24 == intelAtom
	switch {
	case !intel && amd[0]&amdHybrid == 0:
		return kind
	case atom && leaf(4, 3)[0]&0x1f == 0:
		return kind + ", low-power cores"
	case atom || amd[1]>>28 != 0:
		return kind + ", efficiency cores"
	}
	return kind + ", performance cores"
}
