package state

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/catalog"
)

func TestMoveNVRAM(t *testing.T) {
	s := cluster(t)
	apply := func(c Change) error {
		_, err := s.Apply(&c, 1)
		return err
	}
	move := func(m MoveNVRAM) error { return apply(Change{MoveNVRAM: &m}) }
	s.Storage = catalog.New()
	s.Storage.Volumes[7] = &catalog.Volume{ID: 7, Incomplete: true}
	require.NoError(t, apply(Change{Define: &VM{Name: "db", NVRAM: NVRAM{Content: []byte("first")}}}))
	read := s.VMs["db"].NVRAM.Sum()
	require.NoError(t, apply(Change{SetNVRAM: &SetNVRAM{"db", NVRAM{Content: []byte("second"), Serial: 1}}}))
	require.ErrorIs(t, move(MoveNVRAM{VM: "db", To: 7, Sum: read}), ErrStale, "the guest has written meanwhile")
	read = s.VMs["db"].NVRAM.Sum()
	require.ErrorIs(t, move(MoveNVRAM{VM: "db", To: 8, Sum: read}), ErrStale, "the volume was given up")
	require.NoError(t, move(MoveNVRAM{VM: "db", To: 7, Sum: read}))
	require.False(t, s.Storage.Volumes[7].Incomplete)
	require.Empty(t, s.VMs["db"].NVRAM.Content)
	require.ErrorIs(t, apply(Change{SetNVRAM: &SetNVRAM{"db", NVRAM{Content: []byte("late"), Serial: 2}}}), ErrStale)

	back := MoveNVRAM{VM: "new", From: 7, Content: []byte("third")}
	require.NoError(t, apply(Change{Define: &VM{Name: "new", NVRAM: NVRAM{Volume: 7}}}))
	require.ErrorIs(t, move(back), ErrStale, "two VMs have it during a rename")
	require.NoError(t, apply(Change{Delete: &Delete{VM: "db", Version: 1}}))
	s.Storage.Volumes[7].Holder.Kind = catalog.HAVM
	require.ErrorIs(t, move(back), ErrStale, "the VM has it open")
	s.Storage.Volumes[7].Holder.Kind, s.Storage.Volumes[7].Starts = "", 1
	require.ErrorIs(t, move(back), ErrStale, "the VM has had it open since it was read")
	back.Starts = 1
	require.NoError(t, move(back))
	require.Equal(t, "third", string(s.VMs["new"].NVRAM.Content))
	require.True(t, s.Storage.Volumes[7].Deleting)
	require.ErrorIs(t, apply(Change{Define: &VM{Name: "db", NVRAM: NVRAM{Volume: 7}}}), ErrStale)
}
