package servertest

import (
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node"
	"ringo/node/network"
)

// WithBonds gives the nodes that are added the networks near and far, which are each other's LACP
// partner by one cable.
func (i *Installation) WithBonds() *Installation {
	i.networks = "  - {name: near, uplinks: [eth0], bond: lacp, lacp-rate: fast}\n  - {name: far, uplinks: [eth1], bond: lacp}\n"
	i.Customize = func(h *node.Host) {
		near, far := nettest.Cable()
		h.NICs = []network.NIC{
			{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: near},
			{Name: "eth1", MAC: ether.MAC{2, 0, 0, 0, 0, 2}, Link: far},
		}
	}
	return i
}
