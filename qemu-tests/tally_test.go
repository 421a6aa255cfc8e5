package qemutests

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTally(t *testing.T) {
	var y Tally
	require.Equal(t, "tests on emulated machines that passed: none; failed: 0; skipped: 0", y.String())
	for _, s := range []Case{{}, {}, {Emulator: Bochs}, {Emulator: Bochs, CPU: Ryzen}, {Kernel: "vmlinuz"}, {First: &Case{}, Emulator: Bochs}} {
		y.Add(&s, Pass)
	}
	y.Add(&Case{}, Fail)
	y.Add(&Case{Emulator: Bochs}, Skip)
	require.Equal(t, "tests on emulated machines that passed: 2 on AMD-V in QEMU, 1 on AMD-V in Bochs, 1 on VT-x in Bochs, "+
		"1 from one to the other, 1 without Ringo; failed: 1; skipped: 1", y.String())
}
