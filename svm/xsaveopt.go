package svm

import "ringo/vcpu/stub"

// optimizeXSAVE gives leaveVectors XSAVEOPT, where the processor has it.
func (b *Backend) optimizeXSAVE(cpuid cpuidFunc, patch stub.Patch) error {
	if b.saveMask == 0 {
		return nil
	}
	return stub.OptimizeXSAVE(cpuid, patch, leaveText())
}
