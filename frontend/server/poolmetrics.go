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
	s.integrityMetrics(e, pools)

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

// integrityMetrics adds what checksums and scrubs have found.
func (s *Server) integrityMetrics(e *exposition, pools []v1.Pool) {
	pools = slices.DeleteFunc(slices.Clone(pools), func(p v1.Pool) bool { return p.Integrity == nil })
	e.metric("ringo_pool_damaged_volumes", "gauge", "Volumes that have a block without a sound copy.")
	for _, p := range pools {
		e.value("ringo_pool_damaged_volumes", float64(len(p.Integrity.Damaged)), "pool", p.Name)
	}
	e.metric("ringo_pool_scrub_end_timestamp_seconds", "gauge", "When the last scrub of a pool ended; absent while one runs.")
	for _, p := range pools {
		if ended := p.Integrity.Scrub.Ended; ended != nil {
			e.value("ringo_pool_scrub_end_timestamp_seconds", float64(ended.Unix()), "pool", p.Name)
		}
	}
	e.metric("ringo_lun_bad_blocks_total", "counter", "Blocks that a LUN or disk of a pool has returned with wrong content, or could not read.")
	for _, p := range pools {
		for _, l := range s.control.Volumes.LUNs(p.Name) {
			e.value("ringo_lun_bad_blocks_total", float64(l.ChecksumErrors), "pool", p.Name, "lun", l.Name, "kind", "checksum")
			e.value("ringo_lun_bad_blocks_total", float64(l.ReadErrors), "pool", p.Name, "lun", l.Name, "kind", "read")
		}
	}
}
