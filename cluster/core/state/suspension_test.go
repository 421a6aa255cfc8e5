package state

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestSuspensionKeepsVMsWithTheirOwners(t *testing.T) {
	s := New(Member{Name: "a", Boot: 1})
	s.Members["b"], s.LastID = &Member{Name: "b", ID: 2, Boot: 2}, 2
	s.VMs["x"], s.VMs["y"] = &VM{Name: "x", Owner: "a"}, &VM{Name: "y", Owner: "b"}
	apply := func(c Change) error {
		_, err := s.Apply(&c, 1)
		return err
	}
	suspend := func(c Suspend) error {
		c.Serial = s.Suspension.Serial
		return apply(Change{Suspend: &c})
	}
	isTaken := func(vm string) bool {
		require.NoError(t, apply(Change{Assign: &Assign{Term: 1, Moves: []Move{{VM: vm, Epoch: s.VMs[vm].Epoch}}}}))
		return s.VMs[vm].Owner == ""
	}
	require.NotContains(t, string(s.Encode()), "suspension", "earlier releases have the same bytes")
	require.NoError(t, suspend(Suspend{For: time.Hour}))
	require.ErrorIs(t, apply(Change{Suspend: &Suspend{Elapsed: 2 * time.Hour}}), ErrStale)
	require.False(t, isTaken("x"), "the leader may have decided that before the suspension")
	require.ErrorIs(t, apply(Change{Register: &Register{Name: "b", ID: 3, Boot: 3}}), ErrInUse)
	require.NoError(t, apply(Change{Register: &Register{Name: "b", ID: 3, Boot: 3, Former: 2}}))

	require.NoError(t, suspend(Suspend{}))
	require.ErrorIs(t, suspend(Suspend{Node: "b", Boot: 2}), ErrStale)
	require.NoError(t, suspend(Suspend{Node: "a", Boot: 1}))
	require.True(t, isTaken("x"))
	require.NoError(t, suspend(Suspend{Elapsed: 64 * time.Minute}))
	require.False(t, isTaken("y"), "its clock may be slow, and the leader's fast")
	require.NoError(t, suspend(Suspend{Elapsed: time.Minute}))
	require.True(t, isTaken("y"))
}
