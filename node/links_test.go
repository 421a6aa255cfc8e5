package node_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node/network"
	"ringo/node/nodetest"
)

// loose is a NIC without a cable.
type loose struct{ ether.Link }

func (loose) Up() bool { return false }

func TestLinkless(t *testing.T) {
	m := nodetest.NewMachine(t, 64<<20)
	for i, name := range []string{"eth0", "eth1", "eth2"} {
		link, _ := nettest.Cable()
		if i != 1 {
			link = loose{link}
		}
		m.Host.NICs = append(m.Host.NICs, network.NIC{Name: name, Driver: "cable", Link: link})
	}
	n, err := m.NewNode(t, "networks: [{name: lan, uplinks: [eth0, eth1]}, {name: far, uplinks: [eth2]}, {name: inside}]")
	require.NoError(t, err)
	require.Equal(t, []string{"far"}, n.Networks.Linkless(), "one cable is enough, and inside needs none")
}
