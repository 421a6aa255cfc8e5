package nospec

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestIndex(t *testing.T) {
	require.EqualValues(t, 7, Index(7, 8))
	require.Zero(t, Index(8, 8))
	require.Zero(t, Index(math.MaxUint64, 8))
	require.Zero(t, Index(1, 0))
}
