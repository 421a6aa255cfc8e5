package node_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node"
	"ringo/node/network"
	"ringo/node/nodetest"
)

// TestNeighbours: two nodes with a cable between them know of each other, unless one is
// told to keep silent.
func TestNeighbours(t *testing.T) {
	here, there := nettest.Cable()
	make := func(last byte, link ether.Link, config string) *node.Node {
		m := nodetest.NewMachine(t, 64<<20)
		m.Host.NICs = []network.NIC{{Name: "eth0", Driver: "cable", MAC: ether.MAC{2, 0, 0, 0, 0, last}, Link: link}}
		n, err := m.NewNode(t, config+"\nnetworks: [{name: lan, uplinks: [eth0], addresses: 10.0.0."+string('0'+last)+"/24}]\n")
		require.NoError(t, err)
		return n
	}
	// The listener starts first: the next frame after a missed one comes 30 s later.
	b := make(2, there, "node: {name: second, lldp: false}")
	a := make(1, here, "node: {name: first}")
	require.Eventually(t, func() bool { return len(b.Networks.Neighbours("eth0")) == 1 }, 2*time.Minute, 10*time.Millisecond)
	x := b.Networks.Neighbours("eth0")[0]
	require.Equal(t, []string{"first", "eth0", "02:00:00:00:00:01"}, []string{x.Name, x.Port, x.Chassis})
	require.Equal(t, "10.0.0.1", x.Addresses[0].String())
	require.Empty(t, a.Networks.Neighbours("eth0"))
	require.Empty(t, a.Networks.Neighbours("eth1"))
}
