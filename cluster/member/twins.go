package member

import (
	"context"

	"ringo/cluster/agent"
	"ringo/node/vm"
)

// twinWatch pauses the local VMs of which the cluster has got a copy while this node had no lease. Most likely
// somebody has restored such a VM, since its node seemed lost.
type twinWatch struct {
	behind bool            // the node has lacked a lease since the last review
	known  map[*vm.VM]bool // the twins at that review
}

func (w *twinWatch) review(ctx context.Context, s *session) {
	local := s.m.c.Node.VMs.Local()
	now := map[*vm.VM]bool{}
	leased, _ := agent.Read(s.agent, func(v agent.View) bool { return v.Leased })
	if !leased { // a lease is granted only to a node that has caught up
		w.behind = true
		return
	}
	for _, own := range local {
		now[own] = own.IsTwin()
	}
	if s.joining.Swap(false) { // it was no member before, so its twins are mere namesakes
		w.known = now
	}
	for _, v := range local {
		if w.behind && now[v] && !w.known[v] && v.PauseTwin(ctx) != nil {
			return
		}
	}
	w.behind, w.known = false, now
}
