package nodesim

import (
	"net/netip"
	"time"

	"ringo/testkit/memnet"
)

// network is an in-memory network whose machines are at sites.
type network struct {
	memnet.Network
	sites map[netip.Addr]string
	far   time.Duration // the delay between two sites; set before place is called
}

func newNetwork() *network {
	return &network{Window: memnet.Unlimited, sites: map[netip.Addr]string{}}
}

// place puts a machine at a site. Links to a machine without a site have no delay.
func (n *network) place(address netip.Addr, site string) {
	n.sites[address] = site
	for other, at := range n.sites {
		if at != site && at != "" && site != "" {
			n.SetDelay(address.String(), other.String(), n.far)
		}
	}
}
