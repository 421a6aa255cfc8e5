package msr

// probed are model-specific registers that guests use without asking CPUID, and without a handler for #GP.
var probed = []struct {
	first, count uint32
	value        uint64
}{
	{0x2C, 1, 1 << 24}, // EBC_FREQUENCY_ID: guests divide by its ratio
	{0xC1, 2, 0},       // PMC0 and PMC1
	{0x186, 2, 0},      // PERFEVTSEL0 and PERFEVTSEL1
	// The last branches, which Windows reads for a thread whose debugger has asked for them: the top of
	// the stack, the last branch and exception, and the stack's sources and targets.
	{0x1C9, 1, 0}, {0x1DB, 4, 0}, {0x680, 32, 0}, {0x6C0, 32, 0},
	// RAPL, which Windows reads: the units, and the energy of package, DRAM, cores and graphics.
	{0x606, 1, 0}, {0x611, 1, 0}, {0x619, 1, 0}, {0x639, 1, 0}, {0x641, 1, 0},
	{0xC001_001B, 1, 0},  // CLK_CTL
	{0xC001_0058, 1, 0},  // MMIO_CONF_BASE
	{0xC001_0061, 11, 0}, // P-states, which OpenBSD and NetBSD read since HWCR has TscFreqSel
	{0xC001_1028, 1, 0},  // FP_CFG
	{0xC001_102C, 1, 0},  // EX_CFG, which Windows writes
}

// Probed returns the value of such a register. Writes to it are dropped.
func Probed(number uint32) (v uint64, ok bool) {
	for _, p := range probed {
		if number-p.first < p.count {
			return p.value, true
		}
	}
	return 0, false
}
