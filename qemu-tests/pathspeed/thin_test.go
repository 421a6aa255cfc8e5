package pathspeed

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestThinOffsetsAreScattered(t *testing.T) {
	for _, l := range ThinLoads {
		offset, extents, pages := ThinOffsets(), map[int64]bool{}, map[int64]bool{}
		for range l.Count {
			at := offset()
			extents[at/MiB], pages[at%MiB] = true, true
		}
		require.Greater(t, len(extents), l.Count*98/100, l.Name)
		require.Len(t, pages, MiB/Page, l.Name)
	}
}
