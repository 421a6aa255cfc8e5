package lists

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestAPoolIsDescribedByANodeThatCanUseIt(t *testing.T) {
	locked := v1.PoolOnNode{Node: "a", Problem: "locked"}
	p := v1.Pool{Problem: locked.Problem, Nodes: &[]v1.PoolOnNode{locked}}
	mergePool(&p, &v1.Pool{Size: 100, Nodes: &[]v1.PoolOnNode{{Node: "b"}}})
	require.Equal(t, v1.Pool{Size: 100, Nodes: &[]v1.PoolOnNode{locked, {Node: "b"}}}, p)
}

func TestAVLANHasTheFaultsOfItsParentsUplinks(t *testing.T) {
	members := []v1.BondMember{{NIC: "eth0", State: "active"}, {NIC: "eth1", State: "standby"}, {NIC: "eth2", State: "no-partner"}}
	own := []v1.Network{{Name: "lan", Bond: &v1.Bond{Members: members}}, {Name: "dmz", On: "lan"}, {Name: "lab"}}
	require.Equal(t, []string{"eth2"}, stateOn("a", &own[0], own).Down)
	require.Equal(t, []string{"eth2"}, stateOn("a", &own[1], own).Down)
	require.Empty(t, stateOn("a", &own[2], own).Down)
}
