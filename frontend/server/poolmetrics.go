package server

import (
	"slices"

	"ringo/api/v1"
)

// poolMetrics adds the pools, and this node's routes to the LUNs of cluster pools.
func (s *Server) poolMetrics(e *exposition) {
	pools := s.control.Volumes.Pools()
	e.metric("ringo_pool_bytes", "gauge", "Space in a pool of volumes.")
	for _, p := range pools {
		e.value("ringo_pool_bytes", float64(p.Size), "pool", p.Name, "kind", "total")
		e.value("ringo_pool_bytes", float64(p.Free), "pool", p.Name, "kind", "free")
	}
	pools = slices.DeleteFunc(pools, func(p v1.Pool) bool { return p.Copies == 0 })
	e.metric("ringo_pool_degraded_volumes", "gauge", "Volumes of a cluster pool that lack a current copy.")
	for _, p := range pools {
		e.value("ringo_pool_degraded_volumes", float64(p.DegradedVolumes), "pool", p.Name)
	}
	e.metric("ringo_pool_resync_left_bytes", "gauge", "Bytes that the running resyncs of a cluster pool have yet to copy.")
	for _, p := range pools {
		e.value("ringo_pool_resync_left_bytes", float64(p.ResyncLeft), "pool", p.Name)
	}

	type ownRoute struct {
		pool, lun string
		v1.Route
	}
	var routes []ownRoute
	for _, p := range pools {
		for _, l := range s.control.Volumes.LUNs(p.Name) {
			if i := slices.IndexFunc(l.Routes, func(r v1.Route) bool { return r.Node == s.cfg.Keys.Name }); i >= 0 {
				routes = append(routes, ownRoute{p.Name, l.Name, l.Routes[i]})
			}
		}
	}
	e.metric("ringo_lun_route", "gauge", "1 for the state of the node's route to a LUN of a cluster pool; that to another node's disk is redirected.")
	for _, r := range routes {
		for _, state := range []string{v1.RouteDirect, v1.RouteRedirected, v1.RouteNone} {
			e.value("ringo_lun_route", oneIf(r.State == state), "pool", r.pool, "lun", r.lun, "state", state)
		}
	}
	e.metric("ringo_lun_redirected_bytes_total", "counter", "Bytes of the node's I/O to a LUN that went through other nodes.")
	for _, r := range routes {
		e.value("ringo_lun_redirected_bytes_total", float64(r.Redirected), "pool", r.pool, "lun", r.lun)
	}
}
