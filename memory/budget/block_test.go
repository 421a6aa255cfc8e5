package budget

import (
	"runtime/debug"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"
)

func TestLargeBlockReusesTheMemoryOfTheLastOne(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1))
	a := Fixed(largeBlock)
	require.True(t, a.TakeBlock(largeBlock))
	last := weak.Make(new([largeBlock]byte))
	require.False(t, a.TakeBlock(largeBlock))
	a.Give(largeBlock)
	require.True(t, a.TakeBlock(largeBlock))
	require.True(t, last.Value() == nil, "the last block was not collected")
}
