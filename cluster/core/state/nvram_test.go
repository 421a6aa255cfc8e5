package state

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNVRAM(t *testing.T) {
	s := cluster(t)
	apply := func(c Change) error {
		_, err := s.Apply(&c, 1)
		return err
	}
	set := func(content []byte, epoch, serial uint64) error {
		return apply(Change{SetNVRAM: &SetNVRAM{"web", NVRAM{Content: content, Epoch: epoch, Serial: serial}}})
	}
	assign := func(epoch uint64, to string) {
		require.NoError(t, apply(Change{Assign: &Assign{Term: 1, Moves: []Move{{"web", epoch, to}}}}))
	}
	assign(0, "a")
	require.NoError(t, set([]byte("second"), 1, 8))
	require.ErrorIs(t, set([]byte("first"), 1, 7), ErrStale, "it was resent, and is late")
	require.NoError(t, apply(Change{Define: &VM{Name: "web", Version: 1, NVRAM: NVRAM{Content: []byte("read before")}}}))
	assign(1, "b")
	require.ErrorIs(t, set([]byte("of the last owner"), 1, 9), ErrStale)
	require.ErrorIs(t, set(make([]byte, maxNVRAMs+1), 2, 1), ErrFull)

	read, err := Decode(s.Encode())
	require.NoError(t, err)
	require.Equal(t, "second", string(read.VMs["web"].NVRAM.Content))
	require.NoError(t, set([]byte("third"), 2, 1))
}
