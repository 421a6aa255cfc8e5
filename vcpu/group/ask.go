package group

import (
	"sync"

	"ringo/vcpu"
)

// groups has a function for each open group, by its area, that leaves a request with all its
// vCPUs.
var groups sync.Map

// ClockChanged has every vCPU of every VM see that the host has another clock: backends
// look at that where they take requests, so any will do that does no harm.
func ClockChanged() {
	groups.Range(func(_, ask any) bool {
		ask.(func(uint32))(vcpu.RequestFlush)
		return true
	})
}

func (g *Group[V]) ask(request uint32) {
	g.Each(func(v V) {
		v.Area().Request.Or(request)
		v.Kick()
	})
}
