package svm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86"
)

// TestOptimizeXSAVE finds the stubs' XSAVE in the text of this program.
func TestOptimizeXSAVE(t *testing.T) {
	cpuid := func(bits uint32) cpuidFunc {
		return func(leaf, sub uint32) (eax, ebx, ecx, edx uint32) {
			if leaf == x86.CPUIDXSAVE && sub == 1 {
				eax = bits
			}
			return
		}
	}
	patches := 0
	count := func(addr uintptr, code []byte) error {
		require.Len(t, code, 4)
		patches++
		return nil
	}
	b := &Backend{saveMask: x86.XSaveFits}
	require.NoError(t, b.optimizeXSAVE(cpuid(0), count))
	require.Zero(t, patches)
	require.NoError(t, b.optimizeXSAVE(cpuid(x86.CPUIDDS1EAXXSAVEOPT), nil))
	require.NoError(t, b.optimizeXSAVE(cpuid(x86.CPUIDDS1EAXXSAVEOPT), count))
	require.Equal(t, 1, patches)
}
