package admission

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestFramesAskNoVM: a guest takes a frame for each 4 KiB that it writes to a RAM disk, and held
// looks at every VM of the node.
func TestFramesAskNoVM(t *testing.T) {
	calls := 0
	c := New(gb, func() uint64 {
		calls++
		return 0
	}, nil)
	for range 1000 {
		require.True(t, c.ReserveFrames(4096))
		c.ReleaseFrames(4096)
	}
	require.Zero(t, calls)
}

func TestFramesAndHeldMemory(t *testing.T) {
	held := uint64(0)
	c := New(gb, func() uint64 { return held }, nil)
	require.NoError(t, c.Reserve(gb, 0, nil))
	held = gb
	c.Release(gb, 0, nil)
	require.False(t, c.ReserveFrames(4096))
	held = 0
	require.True(t, c.ReserveFrames(4096))
}
