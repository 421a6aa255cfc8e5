package vmgenid_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/devices/vmgenid"
	"ringo/memory"
	"ringo/memory/memorytest"
)

func TestTheGuestReadsTheID(t *testing.T) {
	events := 0
	start := func(id vmgenid.ID) (*vmgenid.Device, func() vmgenid.ID) {
		arena, err := memorytest.NewArena(2 << 20)
		require.NoError(t, err)
		space, err := memory.NewSpace(arena, nil, nil, 0)
		require.NoError(t, err)
		d, err := vmgenid.New(space, 0x5000, id, func() { events++ })
		require.NoError(t, err)
		require.NoError(t, d.Start())
		require.ErrorIs(t, space.WriteAt([]byte{1}, 0x5000), memory.ErrReadOnly)
		return d, func() (id vmgenid.ID) {
			require.NoError(t, space.ReadAt(id[:], 0x5000))
			return id
		}
	}
	a, seenByA := start(vmgenid.ID{1, 15: 1})
	b, seenByB := start(vmgenid.ID{2})
	devtest.RoundTrip(t, a, b)
	devtest.Golden(t, "testdata/vmgenid.state", a, b)
	require.Equal(t, seenByA(), seenByB())
	require.Zero(t, events, "a migration is no new generation")
	require.NoError(t, b.Change(vmgenid.ID{3}))
	require.Equal(t, vmgenid.ID{3}, seenByB())
	require.Equal(t, 1, events)
}
