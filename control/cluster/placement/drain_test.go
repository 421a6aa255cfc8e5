package placement

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/cluster/core/place"
)

func TestDrainTargetsAreFullyUp(t *testing.T) {
	c := v1.Cluster{Self: "self", Members: []v1.Member{
		{Name: "self"},
		{Name: "up"},
		{Name: "witness", Witness: true},
		{Name: "maintenance", Away: true},
		{Name: "silent", Problem: "it does not answer"},
		{Name: "booting", Health: v1.Health{NotReady: true}},
		{Name: "warning", Health: v1.Health{Cluster: []string{"the quorum disk is not armed"}}},
	}}
	var names []string
	for _, n := range drainTargets(&c, nil) {
		names = append(names, n.Name)
	}
	require.Equal(t, []string{"up", "warning"}, names)
}

func TestPlaceOnTriesTheBestNodeFirst(t *testing.T) {
	nodes := []*place.Node{
		{Name: "full", Memory: 100, UsedMemory: 95},
		{Name: "sibling", Memory: 100, AntiAffinity: map[string]int{"db": 1}},
		{Name: "busy", Memory: 100, UsedMemory: 50},
		{Name: "idle", Memory: 100, UsedMemory: 10},
		{Name: "no-san", Memory: 100},
	}
	v := &place.VM{Name: "db2", Memory: 10, AntiAffinity: "db", Nodes: []string{"full", "sibling", "busy", "idle"}}
	try := func(accepts string) (tried []string, err error) {
		err = placeOn(t.Context(), nodes, v, nil, func(to string) error {
			tried = append(tried, to)
			if to != accepts {
				return errors.New("refused")
			}
			return nil
		})
		return tried, err
	}
	tried, err := try("")
	require.Equal(t, []string{"idle", "busy", "sibling", "full"}, tried)
	require.ErrorContains(t, err, "to busy: refused")

	_, err = try("idle")
	require.NoError(t, err)
	tried, _ = try("busy")
	require.Equal(t, []string{"busy"}, tried, "idle has a VM of the group now")

	require.ErrorContains(t, placeOn(t.Context(), nil, v, nil, nil), "no other node")
}
