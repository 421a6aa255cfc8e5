package vcpu

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFastHypercall(t *testing.T) {
	for _, c := range []struct {
		nr     uint64
		cpl    uint8
		mode64 bool
		rax    uint64
		ok     bool
	}{
		{1, 0, true, 0xFFFF_FFFF_FFFF_FC18, true}, // -1000
		{1, 0, false, 0xFFFF_FC18, true},
		{9, 3, true, 0xFFFF_FFFF_FFFF_FFFF, true}, // -1
		{9, 1, false, 0xFFFF_FFFF, true},
		{9, 0, true, 0, false},
		{1<<32 | 9, 0, false, 0, false},
		{1<<32 | 9, 0, true, 0xFFFF_FFFF_FFFF_FC18, true},
	} {
		rax, ok := FastHypercall(c.nr, c.cpl, c.mode64)
		require.Equal(t, c.ok, ok, "%+v", c)
		if ok {
			require.Equal(t, c.rax, rax, "%+v", c)
		}
	}
}
