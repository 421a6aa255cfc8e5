package state

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnAdmittedStartIsNotOvertaken(t *testing.T) {
	s := New(Member{Name: "a"})
	apply := func(c Change) error {
		decoded, err := DecodeChange(c.Encode())
		require.NoError(t, err)
		_, err = s.Apply(decoded, 1)
		return err
	}
	require.NoError(t, apply(Change{Define: &VM{Name: "x"}}))
	seen := s.Running()
	require.NoError(t, apply(Change{Define: &VM{Name: "y"}}), "which is off, and takes no room")
	require.NoError(t, apply(Change{SetPower: &SetPower{VM: "x", On: true, Version: 1}, Among: seen}))
	require.ErrorIs(t, apply(Change{SetPower: &SetPower{VM: "y", On: true, Version: 1}, Among: seen}), ErrOvertaken)
	require.False(t, s.VMs["y"].On)
	seen = s.Running()
	require.NoError(t, apply(Change{Define: &VM{Name: "x", Version: 2, Memory: 1}}))
	require.ErrorIs(t, apply(Change{SetPower: &SetPower{VM: "y", On: true, Version: 1}, Among: seen}), ErrOvertaken)
}
