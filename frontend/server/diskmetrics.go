package server

import (
	"slices"

	"ringo/api/v1"
)

// measured is the I/O of a disk or of a route, with the values of its labels.
type measured struct {
	*v1.IO
	labels []string
}

// diskMetrics adds the latency, errors and SMART data of the node's disks. It
// also adds the latency and errors of the node's routes to pools' LUNs.
func (s *Server) diskMetrics(e *exposition) {
	var disks, routes []measured
	health := s.control.Host.DiskHealth()
	for _, d := range health {
		if d.IO != nil {
			disks = append(disks, measured{d.IO, []string{d.Name}})
		}
	}
	health = slices.DeleteFunc(health, func(d v1.Disk) bool { return d.SMART == nil })
	e.metric("ringo_host_disk_failing", "gauge", "1 if the SMART data of a disk of the node reports or predicts a failure.", "disk")
	for _, d := range health {
		e.value(oneIf(d.SMART.Failing), d.Name)
	}
	e.metric("ringo_host_disk_smart", "gauge", "A SMART value of a disk of the node; the attribute's name has its unit.", "disk", "attribute")
	for _, d := range health {
		for _, a := range d.SMART.Attributes {
			e.value(float64(a.Value), d.Name, a.Name)
		}
	}
	e.metric("ringo_lun_evacuation_left_bytes", "gauge", "Bytes of copies that have yet to leave an evacuating, failed or lost LUN of a pool.", "pool", "lun")
	for _, p := range s.control.Volumes.Pools() {
		for _, l := range s.control.Volumes.LUNsWithProgress(p.Name) {
			if l.Evacuation != nil {
				e.value(float64(l.Evacuation.Left), p.Name, l.Name)
			}
			if i := slices.IndexFunc(l.Routes, func(r v1.Route) bool { return r.IO != nil }); i >= 0 { // only this node's route has IO
				routes = append(routes, measured{l.Routes[i].IO, []string{p.Name, l.Name}})
			}
		}
	}
	perDisk := func(name, kind, help string, value func(*v1.IO) float64) {
		e.metric(name, kind, help, "disk")
		for _, x := range disks {
			e.value(value(x.IO), x.labels...)
		}
	}
	perRoute := func(name, kind, help string, value func(*v1.IO) float64) {
		e.metric(name, kind, help, "pool", "lun")
		for _, x := range routes {
			e.value(value(x.IO), x.labels...)
		}
	}
	requests, errors := func(io *v1.IO) float64 { return float64(io.Requests) }, func(io *v1.IO) float64 { return float64(io.Errors) }
	latency, slow := func(io *v1.IO) float64 { return io.Latency }, func(io *v1.IO) float64 { return oneIf(io.Slow) }
	perDisk("ringo_host_disk_requests_total", "counter", "Requests to a disk of the node.", requests)
	perDisk("ringo_host_disk_errors_total", "counter", "Requests that a disk of the node has failed.", errors)
	perDisk("ringo_host_disk_latency_seconds", "gauge", "Mean latency of the latest reads and writes of a disk of the node.", latency)
	perDisk("ringo_host_disk_slow", "gauge", "1 if a disk of the node is slow.", slow)
	perRoute("ringo_lun_errors_total", "counter", "Requests of the node to a LUN of a pool that have failed.", errors)
	perRoute("ringo_lun_latency_seconds", "gauge", "Mean latency of the node's latest reads and writes to a LUN of a pool.", latency)
	perRoute("ringo_lun_slow", "gauge", "1 if a LUN of a pool is slow for the node, whose reads then avoid it.", slow)
}
