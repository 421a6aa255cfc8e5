package overview

import (
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

func TestChangesHaveTheMeasuresOfAllVMs(t *testing.T) {
	cluster := func(cpu float64) v1.Cluster {
		return v1.Cluster{VMs: []v1.ClusterVM{
			{Name: "db", Node: "a", Load: v1.Load{CPU: cpu, Read: 1234567}},
			{Name: "idle", Node: "b"},
		}}
	}
	var o Collector
	first := o.Since(cluster(1), "", Wanted{})

	next := o.Since(cluster(87.654), first.Revision, Wanted{Measures: []string{"cpu", "sent"}})
	require.Empty(t, next.VMs)
	require.Equal(t, map[string]map[string]float64{"cpu": {"a/db": 87.7}, "sent": {}}, next.Changes.Measures)
}
