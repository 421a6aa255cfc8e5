package bundle

import "slices"

// checkNested checks a VM with nested virtualization, and sets its default
// machine version. It must run before checkMSRs, whose default depends on the
// machine version.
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

// NestingMemory returns the most bytes that nested virtualization needs,
// rounded up to 2 MiB. They hold the shadow page tables (see
// memory.ShadowBudget) and each vCPU's control blocks.
func (v *VM) NestingMemory() uint64 {
	if !v.Nested {
		return 0
	}
	const page, perVCPU = 2 << 20, 64 << 10
	n := v.MaxMemory()/128 + page + perVCPU*uint64(v.PossibleVCPUs())
	return (n + page - 1) / page * page
}
