package xts

import (
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/cpu"
)

// A kernel that is wrong would only be left out of the other tests.
func TestNoKernelFailsItsSelfTest(t *testing.T) {
	if !cpu.X86.HasAES || !cpu.X86.HasPCLMULQDQ || !cpu.X86.HasAVX2 {
		t.Skip("the processor lacks AES-NI or AVX2")
	}
	want := 2
	if leaf7ECX()>>9&3 == 3 {
		want++
	}
	require.Len(t, engines(), want)
}
