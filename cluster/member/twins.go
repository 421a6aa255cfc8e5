package member

import (
	"context"

	"ringo/cluster/agent"
	"ringo/internal/vmid"
	"ringo/node/vm"
)

// twinWatch pauses the local VMs of which the cluster has got a copy while this node had no lease. Most likely
// somebody has restored such a VM, since its node seemed lost.
type twinWatch struct {
	behind bool            // the node has lacked a lease since the last review
	known  map[*vm.VM]bool // the twins at that review
}

func (w *twinWatch) review(ctx context.Context, s *session) {
	now := map[*vm.VM]bool{}
	leased, _ := agent.Read(s.agent, func(v agent.View) bool { return v.Leased })
	if !leased { // a lease is granted only to a node that has caught up
		w.behind = true
		return
	}
	suspects := s.PossibleTwins()
	for _, own := range suspects {
		now[own] = own.IsTwin()
	}
	if s.joining.Swap(false) { // it was no member before, so its twins are mere namesakes
		w.known = now
	}
	for _, v := range suspects {
		if w.behind && now[v] && !w.known[v] && v.PauseTwin(ctx) != nil {
			return
		}
	}
	w.behind, w.known = false, now
}

// PossibleTwins implements vm.Cluster.
func (s *session) PossibleTwins() []*vm.VM {
	local := s.m.c.Node.VMs.Local()
	refs := make([]vmid.Ref, len(local))
	for i, v := range local {
		refs[i] = v.Ref()
	}
	suspects, _ := agent.Read(s.agent, func(view agent.View) (suspects []*vm.VM) {
		inventory := view.Inventories[s.m.Self()]
		for i, ref := range refs {
			taken := inventory[ref.ID] != nil && inventory[ref.ID].Taken.By != ""
			if taken || view.Named(ref.Name) != nil || view.Named(ref.ID.Selector()) != nil {
				suspects = append(suspects, local[i])
			}
		}
		return suspects
	})
	return suspects
}
