package server

import (
	"slices"

	"ringo/api/v1"
)

// measured is the I/O of a disk or of a route, with its labels.
type measured struct {
	*v1.IO
	labels []string
}

// diskMetrics adds the latency, errors and SMART data of the node's disks, and the same of its routes to pools' LUNs.
func (s *Server) diskMetrics(e *exposition) {
	var disks, routes []measured
	health := s.control.Host.DiskHealth()
	for _, d := range health {
		if d.IO != nil {
			disks = append(disks, measured{d.IO, []string{"disk", d.Name}})
		}
	}
	health = slices.DeleteFunc(health, func(d v1.Disk) bool { return d.SMART == nil })
	e.metric("ringo_host_disk_failing", "gauge", "1 if the SMART data of a disk of the node reports or predicts a failure.")
	for _, d := range health {
		e.value("ringo_host_disk_failing", oneIf(d.SMART.Failing), "disk", d.Name)
	}
	e.metric("ringo_host_disk_smart", "gauge", "A SMART value of a disk of the node; the attribute's name has its unit.")
	for _, d := range health {
		for _, a := range d.SMART.Attributes {
			e.value("ringo_host_disk_smart", float64(a.Value), "disk", d.Name, "attribute", a.Name)
		}
	}
	e.metric("ringo_lun_evacuation_left_bytes", "gauge", "Bytes of copies that have yet to leave an evacuating, failed or lost LUN of a pool.")
	for _, p := range s.control.Volumes.Pools() {
		for _, l := range s.control.Volumes.LUNsWithProgress(p.Name) {
			if l.Evacuation != nil {
				e.value("ringo_lun_evacuation_left_bytes", float64(l.Evacuation.Left), "pool", p.Name, "lun", l.Name)
			}
			if i := slices.IndexFunc(l.Routes, func(r v1.Route) bool { return r.IO != nil }); i >= 0 { // only this node's has it
				routes = append(routes, measured{l.Routes[i].IO, []string{"pool", p.Name, "lun", l.Name}})
			}
		}
	}
	each := func(all []measured, name, kind, help string, value func(*v1.IO) float64) {
		e.metric(name, kind, help)
		for _, x := range all {
			e.value(name, value(x.IO), x.labels...)
		}
	}
	requests, errors := func(io *v1.IO) float64 { return float64(io.Requests) }, func(io *v1.IO) float64 { return float64(io.Errors) }
	latency, slow := func(io *v1.IO) float64 { return io.Latency }, func(io *v1.IO) float64 { return oneIf(io.Slow) }
	each(disks, "ringo_host_disk_requests_total", "counter", "Requests to a disk of the node.", requests)
	each(disks, "ringo_host_disk_errors_total", "counter", "Requests that a disk of the node has failed.", errors)
	each(disks, "ringo_host_disk_latency_seconds", "gauge", "Mean latency of the latest reads and writes of a disk of the node.", latency)
	each(disks, "ringo_host_disk_slow", "gauge", "1 if a disk of the node is slow.", slow)
	each(routes, "ringo_lun_errors_total", "counter", "Requests of the node to a LUN of a pool that have failed.", errors)
	each(routes, "ringo_lun_latency_seconds", "gauge", "Mean latency of the node's latest reads and writes to a LUN of a pool.", latency)
	each(routes, "ringo_lun_slow", "gauge", "1 if a LUN of a pool is slow for the node, whose reads then avoid it.", slow)
}
