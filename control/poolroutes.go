package control

import (
	"context"
	"slices"
	"sync"

	"ringo/api/v1"
)

// Get describes a pool, with each node's own account of its routes. The catalog has only the last route
// that a node took, and does not say that it has failed since.
func (p *Pools) Get(ctx context.Context, u User, name string) (v1.PoolDetails, error) {
	d, err := p.local.Volumes.Pool(name)
	if err != nil || len(d.LUNs) == 0 {
		return d, err
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	var all sync.WaitGroup
	for i, r := range slices.Clone(d.LUNs[0].Routes) { // all LUNs list the same nodes
		if r.Node == p.keys.Name || r.Outdated {
			continue
		}
		all.Go(func() {
			own, err := p.peers.API(u, r.Node).LUNs(ctx, name)
			for _, l := range d.LUNs {
				if now, ok := routeOf(own, l.Name, r.Node); ok {
					l.Routes[i] = now
				} else if err != nil {
					l.Routes[i].Outdated = true
				}
			}
		})
	}
	all.Wait()
	return d, nil
}

func routeOf(luns []v1.PoolLUN, lun, node string) (v1.Route, bool) {
	for _, l := range luns {
		if i := slices.IndexFunc(l.Routes, func(r v1.Route) bool { return r.Node == node }); l.Name == lun && i >= 0 {
			return l.Routes[i], true
		}
	}
	return v1.Route{}, false
}
