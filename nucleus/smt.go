package nucleus

import (
	"math/bits"

	"ringo/nucleus/reg"
	"ringo/x86"
)

// Threads that share a core: they share what processors leak, too, so guests that do not
// trust each other may be better off with one thread of each.

// threadBits returns the number of low bits of an APIC ID that select the thread of a core.
func threadBits() uint32 {
	var t threadLeaves
	if last, _, _, _ := reg.CPUID(x86.CPUIDVendor, 0); last >= x86.CPUIDTopology {
		t.shift, t.threads, _, _ = reg.CPUID(x86.CPUIDTopology, 0)
	}
	t.signature, _, _, _ = reg.CPUID(x86.CPUIDVersion, 0)
	if _, _, ecx, _ := reg.CPUID(x86.CPUIDExtFeatures, 0); ecx&cpuidTopologyExtensions != 0 {
		_, t.amdCore, _, _ = reg.CPUID(cpuidAMDCore, 0)
	}
	return t.bits()
}

const (
	cpuidAMDCore            = 0x8000001E
	cpuidTopologyExtensions = 1 << 22 // of leaf 8000_0001H ECX
)

// threadLeaves are the registers of CPUID that describe a core's threads; 0 where a leaf is missing.
type threadLeaves struct {
	shift, threads uint32 // leaf 0BH, EAX and EBX
	signature      uint32 // leaf 1, EAX
	amdCore        uint32 // leaf 8000_001EH, EBX
}

func (t *threadLeaves) bits() uint32 {
	if t.threads&0xFFFF != 0 {
		return t.shift & 0x1F
	}
	// Zen and Zen+ lack leaf 0BH. Before them, the field counts the cores of a compute unit.
	const zen = 0x17
	if t.signature>>8&0xF+t.signature>>20&0xFF < zen {
		return 0
	}
	return uint32(bits.Len32(t.amdCore >> 8 & 0xFF))
}

// onUsedCore reports whether one of the first n CPUs is a thread of the core of APIC id.
func onUsedCore(id, bits, n uint32) bool {
	for i := uint32(0); i < n; i++ {
		if cpus[i].apicID>>bits == id>>bits {
			return true
		}
	}
	return false
}

// SharesCores reports whether two of the CPUs that run are threads of one core.
func SharesCores() bool {
	bits, n := threadBits(), nCPU.Load()
	for i := uint32(1); i < n; i++ {
		if onUsedCore(cpus[i].apicID, bits, i) {
			return true
		}
	}
	return false
}

// parked is how many processors are. They have the last records.
var parked uint32

// parkCPU starts a processor that is not to be used, only for the sake of machine checks. Intel broadcasts them to all
// processors, and one that has not enabled them resets the machine.
func parkCPU(id uint32) {
	parked++
	n := MaxCPUs - parked
	c := &cpus[n]
	c.begin(n, id)
	if c.online.Load() == 0 {
		c.sendBack()
		parked--
	}
}
