package load

import (
	"time"

	"ringo/api/v1"
	"ringo/node"
)

// The histories keep what the node uses for itself as two more VMs. No VM's selector has these characters. They sort
// before all of those, so they are stored first.
const (
	ringoSelector   = "!ringo"
	driversSelector = "!driver-vms"
)

func isOwn(selector string) bool { return selector == ringoSelector || selector == driversSelector }

// nextOwn returns the node's own load since the last time. It must precede next, which notes the time.
func (s *sampler) nextOwn(u node.OwnUse, now time.Time) v1.OwnLoad {
	l := v1.OwnLoad{Memory: u.Memory, DriverMemory: u.DriverMemory}
	if passed := now.Sub(s.at); !s.at.IsZero() && passed > 0 {
		l.CPU = round(100*max(u.CPU-s.own.CPU, 0).Seconds()/passed.Seconds(), 100)
		l.DriverCPU = round(100*max(u.DriverCPU-s.own.DriverCPU, 0).Seconds()/passed.Seconds(), 100)
	}
	s.own = u
	return l
}

// addOwn files the node's own load among the VMs of a sample for the histories.
func addOwn(l v1.Loads, own v1.OwnLoad) {
	l.VMs[ringoSelector] = v1.Load{CPU: own.CPU, Memory: own.Memory}
	if own.DriverMemory > 0 {
		l.VMs[driversSelector] = v1.Load{CPU: own.DriverCPU, Memory: own.DriverMemory}
	}
}

// ownSeries returns the history of the node's own load. The caller holds mu.
func ownSeries(p period, newest int) *v1.OwnSeries {
	var ringo, drivers v1.Series
	p.fill(&ringo, ringoSelector, newest)
	p.fill(&drivers, driversSelector, newest)
	return &v1.OwnSeries{CPU: ringo.CPU, Memory: ringo.Memory, DriverCPU: drivers.CPU, DriverMemory: drivers.Memory}
}
