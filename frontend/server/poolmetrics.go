package server

import (
	"slices"

	"ringo/api/v1"
)

// poolMetrics adds the pools, and this node's routes to the LUNs of cluster pools.
func (s *Server) poolMetrics(e *exposition) {
	pools := s.control.Volumes.Pools()
	e.metric("ringo_pool_bytes", "gauge", "Space in a pool. The kind is total or free.", "pool", "kind")
	for _, p := range pools {
		e.value(float64(p.Size), p.Name, "total")
		e.value(float64(p.Free), p.Name, "free")
	}
	pools = slices.DeleteFunc(pools, func(p v1.Pool) bool { return p.Copies == 0 })
	e.metric("ringo_pool_degraded_volumes", "gauge", "Volumes of a cluster pool that lack a current copy.", "pool")
	for _, p := range pools {
		e.value(float64(p.DegradedVolumes), p.Name)
	}
	e.metric("ringo_pool_resync_left_bytes", "gauge", "Bytes that the running resyncs of a cluster pool have yet to copy.", "pool")
	for _, p := range pools {
		e.value(float64(p.ResyncLeft), p.Name)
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
	e.metric("ringo_lun_route", "gauge", "1 for the current state of the node's route to a LUN of a cluster pool: direct, redirected or none. The route to another node's disk is always redirected.", "pool", "lun", "state")
	for _, r := range routes {
		for _, state := range []string{v1.RouteDirect, v1.RouteRedirected, v1.RouteNone} {
			e.value(oneIf(r.State == state), r.pool, r.lun, state)
		}
	}
	e.metric("ringo_lun_redirected_bytes_total", "counter", "Bytes of the node's I/O to a LUN that went through other nodes.", "pool", "lun")
	for _, r := range routes {
		e.value(float64(r.Redirected), r.pool, r.lun)
	}
}

// integrityMetrics adds what checksums and scrubs have found.
func (s *Server) integrityMetrics(e *exposition, pools []v1.Pool) {
	pools = slices.DeleteFunc(slices.Clone(pools), func(p v1.Pool) bool { return p.Integrity == nil })
	e.metric("ringo_pool_damaged_volumes", "gauge", "Volumes that have a block without an intact copy.", "pool")
	for _, p := range pools {
		e.value(float64(len(p.Integrity.Damaged)), p.Name)
	}
	e.metric("ringo_pool_scrub_end_timestamp_seconds", "gauge", "When the last scrub of a pool ended; absent while one runs.", "pool")
	for _, p := range pools {
		if ended := p.Integrity.Scrub.Ended; ended != nil {
			e.value(float64(ended.Unix()), p.Name)
		}
	}
	e.metric("ringo_lun_bad_blocks_total", "counter", "Blocks that a LUN or disk of a pool has returned with wrong content (the kind checksum), or could not read (the kind read).", "pool", "lun", "kind")
	for _, p := range pools {
		for _, l := range s.control.Volumes.LUNs(p.Name) {
			e.value(float64(l.ChecksumErrors), p.Name, l.Name, "checksum")
			e.value(float64(l.ReadErrors), p.Name, l.Name, "read")
		}
	}
}
