package historycmd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

func TestTheNodesOfAVMAddUpDayByDay(t *testing.T) {
	noon := time.Date(2026, 3, 10, 12, 0, 0, 0, time.UTC)
	part := func(until time.Time, s v1.Series) v1.History {
		return v1.History{Step: 86400, Until: until, VMs: map[string]v1.Series{"a": s}}
	}
	h, sum := addUp([]v1.History{
		part(noon.Add(-13*time.Hour), v1.Series{CPU: []float32{8, 5}, IOPS: []float32{0, 30}, Latency: []float32{0, 1}}),
		part(noon, v1.Series{CPU: []float32{3, 7}, IOPS: []float32{10, 0}, Latency: []float32{5, 0}}),
		{Step: 86400, Until: noon.Add(100 * time.Hour)},
	}, "a")
	require.Equal(t, []float32{8, 8, 7}, sum.CPU)
	require.Equal(t, []float32{0, 2, 0}, sum.Latency)
	require.Equal(t, "2026-03-08", timeText(&h, 2))
}
