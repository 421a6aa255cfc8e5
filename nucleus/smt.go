package nucleus

import (
	"ringo/nucleus/reg"
	"ringo/x86"
)

// Threads that share a core: they share what processors leak, too, so guests that do not
// trust each other may be better off with one thread of each.

// threadBits returns the number of low bits of an APIC ID that select the thread of a core (SDM volume
// 2A, CPUID leaf 0BH).
func threadBits() uint32 {
	if last, _, _, _ := reg.CPUID(x86.CPUIDVendor, 0); last < x86.CPUIDTopology {
		return 0
	}
	bits, threads, _, _ := reg.CPUID(x86.CPUIDTopology, 0)
	if threads&0xFFFF == 0 {
		return 0
	}
	return bits & 0x1F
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

// parkCPU starts a processor that is not to be used, for machine checks alone. Those of Intel's
// processors go to all, and one that has not turned them on resets the machine.
func parkCPU(id uint32) {
	parked++
	n := MaxCPUs - parked
	c := &cpus[n]
	if c.begin(n, id); c.online.Load() == 0 {
		c.sendBack()
		parked--
	}
}
