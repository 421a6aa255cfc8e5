package lists

import (
	"context"

	"ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/user/users"
)

// Pools returns this node's pools, and then the other members' by node. A cluster pool is described by the first node
// that can use it.
func (l *Lister) Pools(ctx context.Context, u users.User) (all []v1.Pool, missing []string) {
	if !l.Cluster.Joined() {
		return l.Manager.Pools(), nil
	}
	answers, missing := gather(ctx, l, u, l.Manager.Pools, func(ctx context.Context, api peers.API) ([]v1.Pool, error) {
		return api.Volumes().Pools(ctx)
	})
	shared := map[string]int{} // indexes into all
	for _, a := range answers {
		for _, p := range a.list {
			p.Nodes = &[]v1.PoolOnNode{{Node: a.node, Problem: p.Problem}}
			if i, seen := shared[p.Name]; seen && p.Cluster {
				mergePool(&all[i], &p)
				continue
			}
			if p.Cluster {
				shared[p.Name] = len(all)
			}
			all = append(all, p)
		}
	}
	return all, missing
}

// mergePool adds another member's view of a cluster pool to p.
func mergePool(p, other *v1.Pool) {
	nodes := append(*p.Nodes, *other.Nodes...)
	if p.Problem != "" && other.Problem == "" {
		*p = *other
	}
	p.Nodes = &nodes
}
