package stub

import (
	"errors"
	"testing"

	"golang.org/x/arch/x86/x86asm"

	"github.com/stretchr/testify/require"
)

func TestOptimizeXSAVE(t *testing.T) {
	stub := []byte{0x90, 0x48, 0x0F, 0xAE, 0x27, 0xC3, 0x48, 0x0F, 0xAE, 0x27}
	require.NoError(t, replaceXSAVE(stub, func(at int, code []byte) error {
		copy(stub[at:], code)
		return nil
	}))
	for at, want := range map[int]x86asm.Op{1: x86asm.XSAVEOPT64, 6: x86asm.XSAVE64} {
		in, err := x86asm.Decode(stub[at:], 64)
		require.NoError(t, err)
		require.Equal(t, want, in.Op)
		require.Equal(t, x86asm.RDI, in.Args[0].(x86asm.Mem).Base)
	}
	require.ErrorIs(t, replaceXSAVE(stub[:4], nil), errNoXSAVE)
	broken := errors.New("broken")
	require.ErrorIs(t, replaceXSAVE(stub[2:], func(int, []byte) error { return broken }), broken)
}
