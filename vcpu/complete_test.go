package vcpu_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu"
	"ringo/x86"
)

func TestComplete(t *testing.T) {
	const before, data = 0x1122_3344_5566_7788, 0xAABB_CCDD_EEFF_0011
	for _, c := range []struct {
		e        vcpu.Exit
		rax, rdx uint64
		step     bool
	}{
		{vcpu.Exit{Kind: vcpu.KindPIO, Size: 1}, 0x1122_3344_5566_7711, before, true},
		{vcpu.Exit{Kind: vcpu.KindPIO, Size: 2}, 0x1122_3344_5566_0011, before, true},
		{vcpu.Exit{Kind: vcpu.KindPIO, Size: 4}, 0xEEFF_0011, before, true},
		{vcpu.Exit{Kind: vcpu.KindPIO, Size: 4, Write: true}, before, before, true},
		{vcpu.Exit{Kind: vcpu.KindPIO, Size: 4, String: true}, before, before, false},
		{vcpu.Exit{Kind: vcpu.KindPIO, Size: 4, Emulated: true}, before, before, false},
		{vcpu.Exit{Kind: vcpu.KindRDMSR}, 0xEEFF_0011, 0xAABB_CCDD, true},
		{vcpu.Exit{Kind: vcpu.KindRDMSR, Emulated: true}, before, before, false},
		{vcpu.Exit{Kind: vcpu.KindWRMSR}, before, before, true},
		{vcpu.Exit{Kind: vcpu.KindXSETBV}, before, before, true},
		{vcpu.Exit{Kind: vcpu.KindStage2}, before, before, false},
		{vcpu.Exit{Kind: vcpu.NumKinds}, before, before, false},
		{vcpu.Exit{Kind: 255}, before, before, false},
	} {
		var gpr [x86.NumGPR]uint64
		gpr[x86.RAX], gpr[x86.RDX] = before, before
		c.e.Data = data
		require.Equal(t, c.step, c.e.Complete(&gpr), "%+v", c.e)
		require.Equal(t, c.rax, gpr[x86.RAX], "%+v", c.e)
		require.Equal(t, c.rdx, gpr[x86.RDX], "%+v", c.e)
	}
}
