package networks

import (
	"context"
	"net/netip"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/internal/wait"
	"ringo/node/network"
)

// memberInterval is how often the addresses of the cluster's members are polled.
const memberInterval = time.Second

// Members keeps the management port open to the cluster's nodes, whatever allowed-sources says.
type Members struct {
	Networks *network.Manager
	Cluster  *peers.Cluster
}

// Run follows the members until ctx ends.
func (m *Members) Run(ctx context.Context) {
	for ok := m.Cluster.Member != nil; ok; ok = wait.Sleep(ctx, memberInterval) {
		all, _ := member.Read(m.Cluster.Member, func(v agent.View) (all []netip.Addr) {
			for _, x := range v.Members {
				for _, text := range x.API {
					if a, err := netip.ParseAddr(text); err == nil {
						all = append(all, a)
					}
				}
			}
			return all
		})
		m.Networks.AllowMembers(all)
	}
}
