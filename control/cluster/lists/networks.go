package lists

import (
	"context"
	"maps"
	"slices"

	"ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
)

// Networks returns this node's networks, and then the other members' by node. A network that the cluster defines is
// described by the first node that has it, with the ports and leases of all. A forward's target may be on any.
func (l *Lister) Networks(ctx context.Context, u users.User) (all []v1.Network, missing []string) {
	if !l.Cluster.Joined() {
		return l.Host.Networks(), nil
	}
	answers := map[string][]v1.Network{}
	for a := range peers.AskAll(ctx, l.Cluster, u, func(ctx context.Context, api peers.API) ([]v1.Network, error) { return api.Node().Networks(ctx) }) {
		answers[a.Node] = a.Value
		if a.Err != nil {
			missing = append(missing, a.Node)
		}
	}
	nodes := slices.Insert(slices.Sorted(maps.Keys(answers)), 0, l.Cluster.Self)
	answers[l.Cluster.Self] = l.Host.Networks()
	first := map[string]int{} // by name, the index into all of the first network that has it
	for _, node := range nodes {
		for _, n := range answers[node] {
			setNode(&n, node)
			i, seen := first[n.Name]
			if seen && all[i].Cluster {
				merge(&all[i], &n)
				continue
			}
			if !seen {
				first[n.Name] = len(all)
				n.Cluster = l.Definitions.IsShared("networks", n.Name)
			}
			all = append(all, n)
		}
	}
	slices.Sort(missing)
	return all, missing
}

// setNode notes on which node a network and its parts are.
func setNode(n *v1.Network, node string) {
	n.Node = node
	for i := range n.Ports {
		n.Ports[i].Node = node
	}
	if n.NAT == nil {
		return
	}
	for i := range n.NAT.Leases {
		n.NAT.Leases[i].Node = node
	}
	for i, f := range n.NAT.Forwards {
		if f.Target != "" {
			n.NAT.Forwards[i].Node = node
		}
	}
}

// merge adds another member's part of a cluster network to n.
func merge(n, other *v1.Network) {
	n.Ports = append(n.Ports, other.Ports...)
	if n.NAT == nil || other.NAT == nil {
		return
	}
	n.NAT.Leases = append(n.NAT.Leases, other.NAT.Leases...)
	for i, f := range n.NAT.Forwards {
		j := slices.IndexFunc(other.NAT.Forwards, func(o v1.NATForward) bool { return o.Forward == f.Forward })
		if f.Target == "" && j >= 0 {
			n.NAT.Forwards[i] = other.NAT.Forwards[j]
		}
	}
}
