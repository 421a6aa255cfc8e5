package pools

import (
	"context"

	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/control/volume"
)

// Members implements volume.Cluster on a node that can be in a cluster.
type Members struct{ *peers.Cluster }

// Nodes implements volume.Cluster.
func (c Members) Nodes() []volume.Node {
	all, _ := member.Read(c.Member, func(v agent.View) (all []volume.Node) {
		for _, name := range v.Names() {
			if m := v.Members[name]; !m.Witness {
				all = append(all, volume.Node{Name: name, Site: m.Site, Self: name == c.Self})
			}
		}
		return all
	})
	heard := map[string]bool{} // lacks the nodes whose links are not measured
	for _, l := range c.Member.Links() {
		heard[l.Peer] = heard[l.Peer] || l.State != heartbeat.Lost
	}
	for i, n := range all {
		up, measured := heard[n.Name]
		all[i].Silent = measured && !up
	}
	return all
}

// SalvageNVRAM implements volume.Cluster.
func (c Members) SalvageNVRAM(ctx context.Context, vm string) error {
	return c.Member.SalvageNVRAM(ctx, vm)
}

func (p *Manager) nodes() []volume.Node { return Members{p.Cluster}.Nodes() }
