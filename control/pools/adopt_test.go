package pools

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDefinitionThatNamesTheFormerPoolIsRefused(t *testing.T) {
	require.ErrorContains(t, checkPoolName([]string{"fast/log", "tank/x"}, []string{"saved/x"}), "names the pool tank, but its volume tank/x is saved/x now")
	require.NoError(t, checkPoolName([]string{"fast/x", "tank/x"}, []string{"tank/x"}), "the pool has kept its name")
	require.NoError(t, checkPoolName([]string{"fast/x", "tank/y"}, []string{"tank/x", "tank/y"}), "one disk has moved to another pool")
	require.NoError(t, checkPoolName([]string{"tank/max"}, []string{"tank/x"}), "the VM has used another volume")
}
