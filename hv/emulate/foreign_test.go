package emulate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/hv/cpuid"
	"ringo/x86"
)

// TestPresents: only what the shown vendor has is carried out.
func TestPresents(t *testing.T) {
	host := func(leaf, _ uint32) (a, b, c, d uint32) { // a small AMD processor
		switch leaf {
		case 0:
			return 0xD, 0x68747541, 0x444D4163, 0x69746E65
		case 1:
			return 0x800F12, 0x800, x86.CPUID1ECXSSE3, 0x0783FBFF
		case 0x80000000:
			return 0x80000008, 0x68747541, 0x444D4163, 0x69746E65
		case 0x80000001:
			return 0x800F12, 0, 0, 0x2C100800 | 0x0183F3FF
		case 0x80000008:
			return 0x3028, 0, 0, 0
		}
		return 0, 0, 0, 0
	}
	for _, c := range []struct {
		vendor            cpuid.Vendor
		syscall, sysenter bool
	}{{cpuid.Intel, false, true}, {cpuid.AMD, true, false}} {
		b, err := cpuid.Offer(host, 40)
		require.NoError(t, err)
		b.Vendor = c.vendor
		p, err := cpuid.NewFrozen(host, cpuid.Config{VCPUs: 1, TSCHz: 1e9, APICHz: 1e9, PhysAddrBits: 40}, b)
		require.NoError(t, err)
		require.Equal(t, c.syscall, presents(p, opSYSCALL))
		require.Equal(t, c.syscall, presents(p, opSYSRET))
		require.Equal(t, c.sysenter, presents(p, opSYSENTER))
		require.Equal(t, c.sysenter, presents(p, opSYSEXIT))
		require.True(t, presents(p, opHypercall))
	}
}
