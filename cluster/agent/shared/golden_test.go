package shared

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core"
)

func TestGoldenTieBreakRecord(t *testing.T) {
	data, err := os.ReadFile("testdata/tie-break-1")
	require.NoError(t, err)
	q := &QuorumDisk{Cluster: 7}
	got, err := q.decode(data)
	require.NoError(t, err)
	require.Equal(t, core.Record{Sequence: 9, Generation: 4, May: []uint64{2, 3}, By: 3}, got)
	require.Equal(t, data, q.encode(&got, len(data)), "earlier versions read what this one writes")
}
