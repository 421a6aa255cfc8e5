package shared

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent/shared/sharedtest"
	"ringo/cluster/core"
	"ringo/storage/block"
)

func TestTie(t *testing.T) {
	disk := sharedtest.New()
	a := &QuorumDisk{Disk: disk, Offset: 512, Cluster: 7}
	none, err := a.Swap(&core.Swap{Read: true})
	require.NoError(t, err)
	require.True(t, none.Equal(core.Record{}))

	open := core.Record{Sequence: 1, May: []uint64{1, 2}, By: 1}
	now, err := a.Swap(&core.Swap{New: open})
	require.NoError(t, err)
	require.True(t, now.Equal(open))
	now, err = a.Swap(&core.Swap{New: core.Record{Sequence: 1, By: 2}})
	require.NoError(t, err)
	require.True(t, now.Equal(open), "it is not what was expected")

	// Both want to go on alone at the same moment.
	alone := func(id uint64) *core.Swap {
		return &core.Swap{Old: open, New: core.Record{Sequence: 2, Generation: 1, May: []uint64{id}, By: id}}
	}
	disk.Before = func() {
		disk.Before = nil
		now, err := a.Swap(alone(2))
		require.NoError(t, err)
		require.True(t, now.Equal(alone(2).New))
	}
	now, err = a.Swap(alone(1))
	require.NoError(t, err)
	require.True(t, now.Equal(alone(2).New), "the other one was faster")

	_, err = (&QuorumDisk{Disk: disk, Offset: 512, Cluster: 8}).Swap(&core.Swap{Read: true})
	require.ErrorIs(t, err, ErrForeign)
	disk.Content[600] ^= 1
	_, err = a.Swap(&core.Swap{Old: alone(2).New})
	require.ErrorIs(t, err, ErrForeign)
	require.NoError(t, disk.Close())
	_, err = a.Swap(&core.Swap{Read: true})
	require.True(t, errors.Is(err, block.ErrGone), "%v", err)
}

func TestFence(t *testing.T) {
	anybody := func([]uint64) error { return nil }
	disk, ctx := sharedtest.New(), t.Context()
	require.NoError(t, Fence(ctx, disk, 5, anybody))
	require.NoError(t, Fence(ctx, disk, 5, anybody), "the same owner again")
	disk.Holds.Keys = append(disk.Holds.Keys, 4)
	require.NoError(t, Fence(ctx, disk, 9, anybody))
	require.Equal(t, block.Fences{Owner: 9, Keys: []uint64{9}}, disk.Holds)
	require.ErrorIs(t, Fence(ctx, disk, 8, anybody), block.ErrFenced, "somebody who was cut off comes late")
}
