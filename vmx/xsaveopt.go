package vmx

import "ringo/vcpu/stub"

// optimizeXSAVE gives exited and leaveVectors XSAVEOPT, where the processor has it.
func optimizeXSAVE(cpuid cpuidFunc, patch stub.Patch) error {
	_, exit, _ := entryText()
	return stub.OptimizeXSAVE(cpuid, patch, exit, leaveText())
}
