package bundle

import "slices"

// checkNested gives a VM with nested virtualization its machine version. It comes before checkMSRs,
// whose default depends on that.
func (v *VM) checkNested(complain func(key string, err error, format string, args ...any)) {
	if !v.Nested {
		return
	}
	if v.Machine == "" {
		v.Machine = machineForWindows
	}
	if !v.MachineAtLeast(machineForWindows) {
		complain("nested", ErrValue, "it needs machine: %s, and this VM has %s", machineForWindows, v.Machine)
	}
	for _, name := range []string{"svm", "vmx"} {
		if slices.Contains(v.CPUID.Hide, name) {
			complain("nested", ErrValue, "it needs %s, which is in cpuid.hide", name)
		}
	}
}

// NestingMemory is the bytes that nested virtualization takes at most, in whole pages of 2 MiB: shadow
// page tables as in memory.ShadowBudget, and each vCPU's control blocks.
func (v *VM) NestingMemory() uint64 {
	if !v.Nested {
		return 0
	}
	const page, perVCPU = 2 << 20, 64 << 10
	n := v.MaxMemory()/128 + page + perVCPU*uint64(max(v.VCPUs, v.VCPUsMax))
	return (n + page - 1) / page * page
}
