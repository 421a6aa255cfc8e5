package lists

import (
	"context"
	"slices"

	"ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
	"ringo/node/network"
)

// Networks returns this node's networks, and then the other members' by node. A network that the cluster defines is
// described by the first node that has it, with the ports and leases of all. A forward's target may be on any.
func (l *Lister) Networks(ctx context.Context, u users.User) (all []v1.Network, missing []string) {
	if !l.Cluster.Joined() {
		return l.Host.Networks(), nil
	}
	answers, missing := gather(ctx, l, u, l.Host.Networks, func(ctx context.Context, api peers.API) ([]v1.Network, error) {
		return api.Node().Networks(ctx)
	})
	first := map[string]int{} // by name, the index into all of the first network that has it
	for _, a := range answers {
		for _, n := range a.list {
			n.Nodes = []v1.NetworkOnNode{stateOn(a.node, &n, a.list)}
			setNode(&n, a.node)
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
	return all, missing
}

// stateOn summarizes a network of a node. own has all networks of that node.
func stateOn(node string, n *v1.Network, own []v1.Network) v1.NetworkOnNode {
	s := v1.NetworkOnNode{Node: node, MTU: n.MTU, Addresses: n.Addresses, Uplinks: n.Uplinks, Ports: len(n.Ports)}
	bond := n.Bond
	if parent := slices.IndexFunc(own, func(o v1.Network) bool { return o.Name == n.On }); parent >= 0 {
		bond = own[parent].Bond
	}
	if bond == nil {
		return s
	}
	for _, m := range bond.Members {
		if state := network.MemberState(m.State); state != network.Active && state != network.Standby {
			s.Down = append(s.Down, m.NIC)
		}
	}
	return s
}

// WithoutGuests removes from networks what grows with the number of VMs.
func WithoutGuests(all []v1.Network) {
	for i := range all {
		all[i].Ports = []v1.Port{}
		if nat := all[i].NAT; nat != nil {
			nat.Leases = []v1.NATLease{}
		}
	}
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
	n.Nodes = append(n.Nodes, other.Nodes...)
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
