package hv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/x86/asm"
)

// Only a VM that may run a hypervisor is sure to keep its TSC's frequency when it migrates.
func TestOnlyANestedHypervisorOnRingo5HasReenlightenment(t *testing.T) {
	const privileges, invariantTSC = 1<<13 | 1<<15, 0x4000_0118
	for _, c := range []struct {
		machine string
		nested  bool
		want    int64
	}{
		{MachineRingo4, true, 0},
		{MachineRingo5, false, 0},
		{MachineRingo5, true, privileges},
	} {
		_, faults := raises(t, func(k *Config) { k.Machine, k.Nested, k.HyperV = c.machine, c.nested, true }, func(a *asm.Asm) {
			a.Mov(asm.EAX, asm.Imm(0x4000_0003))
			a.Cpuid()
			a.And(asm.EAX, asm.Imm(privileges))
			expect(a, c.want)
			wrmsr(a, invariantTSC, 1)
			rdmsr(a, invariantTSC)
			expect(a, 1)
		})
		require.Equal(t, c.want == 0, faults, "%+v", c)
	}
}
